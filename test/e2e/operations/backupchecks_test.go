package operations

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
	"github.com/drystone-store/drystone/test/e2e"
)

func asOperatorSees(n *proc.Node) warningtest.Node {
	return warningtest.Node{Log: n.Log, Get: func(path string) string {
		_, body, _ := e2e.Get(n.URL() + path)
		return body
	}}
}

// TestBackupWarnsOfItsFolder backs up to a path that does not exist, and damages the full backup.
func TestBackupWarnsOfItsFolder(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(t.TempDir(), "nas", "backups")
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--backup-to", folder}}).Node(1)
	warningtest.Expect(t, warning.BackupNotMounted, asOperatorSees(n))
	e2e.MustCall(t, "PUT", n.URL()+"/v1/stacks/first", "first", "")
	subfolder, _ := e2e.AwaitWrite(t, folder, 1, "createStack first")
	fulls, _ := filepath.Glob(subfolder + "/full-*")
	if err := os.Truncate(fulls[0], 100); err != nil {
		t.Fatal(err)
	}
	warningtest.Expect(t, warning.BackupDamaged, asOperatorSees(n))
	poll.Eventually(t, "the damaged file to be set aside", func() bool {
		_, err := os.Stat(fulls[0])
		return err != nil
	})
	e2e.WithRestored(t, proc.Options{Nodes: 1}, []string{subfolder}, func(url string) {
		e2e.MustCall(t, "GET", url+"/v1/stacks/first", "", "")
	})
}

// TestBackupOfNodeCutOff: the metric of the last success stands still while the others take writes.
func TestBackupOfNodeCutOff(t *testing.T) {
	t.Parallel()
	c, folder := proc.New(t, proc.Options{Flags: []string{"--enable-faults"}}), t.TempDir()
	n := c.Node(3)
	n.Start("--backup-to", folder)
	c.Node(1).Start()
	c.Node(2).Start()
	c.WaitReady()
	lastSuccess := func() time.Time {
		_, rest, _ := strings.Cut(asOperatorSees(n).Get("/metrics"),
			"\ndrystone_backup_last_success_timestamp_seconds ")
		value, _, _ := strings.Cut(rest, "\n")
		seconds, _ := strconv.ParseFloat(value, 64)
		return time.UnixMilli(int64(seconds * 1000))
	}
	poll.Eventually(t, "a first success", func() bool { return lastSuccess().Unix() > 0 })
	e2e.MustCall(t, "POST", n.URL()+"/v1/faults", "cut", `{"cut":[3]}`)
	e2e.MustCall(t, "PUT", c.Node(1).URL()+"/v1/stacks/late", "late", "")
	written := time.Now()
	warningtest.Expect(t, warning.BackupBehind, asOperatorSees(n))
	if at := lastSuccess(); at.After(written) {
		t.Errorf("the folder lacks a write of %v, and was up to date at %v", written, at)
	}
	e2e.MustCall(t, "DELETE", n.URL()+"/v1/faults", "heal", "")
	warningtest.ExpectGone(t, warning.BackupBehind, asOperatorSees(n))
	poll.Eventually(t, "a later success", func() bool { return lastSuccess().After(written) })
	e2e.AwaitWrite(t, folder, 3, "createStack late")
}

// TestBackupFollowsLinks: like a shell's redirection, backup writes through links, or fails.
func TestBackupFollowsLinks(t *testing.T) {
	t.Parallel()
	n, home := proc.Start(t, proc.Options{Nodes: 1}).Node(1), t.TempDir()
	if err := os.MkdirAll(home+"/disk/sub", 0o700); err != nil {
		t.Fatal(err)
	}
	links := map[string]string{
		"absolute": home + "/disk/a", "relative": "disk/b", "chain": "second", "second": "disk/c",
		"sub": "disk/sub", "up": "sub/../d", "disk/sub/inner": "../e",
		"unmounted": "gone/f", "loop": "loop",
	}
	for link, target := range links {
		if err := os.Symlink(target, filepath.Join(home, link)); err != nil {
			t.Fatal(err)
		}
	}
	for link, file := range map[string]string{
		"absolute": "a", "relative": "b", "chain": "c", "up": "d", "sub/inner": "e",
	} {
		for range 2 { // the second time, the file exists
			e2e.WantExit(t, 0, "backup", filepath.Join(home, link), "--endpoints", n.HTTP)
		}
		e2e.WantExit(t, 0, "inspect", filepath.Join(home, "disk", file))
	}
	for _, link := range []string{"unmounted", "loop"} {
		path := filepath.Join(home, link)
		e2e.WantExit(t, 1, "backup", path, "--endpoints", n.HTTP)
		e2e.WantExit(t, 1, "restore", home+"/disk/a", "--dir", path)
		e2e.WantExit(t, 1, "cert", "init", path)
		e2e.WantExit(t, 1, "token", "add", "ann", "--role", "read", "--tokens", path)
	}
	for link, target := range links {
		if got, err := os.Readlink(filepath.Join(home, link)); got != target {
			t.Errorf("the link %s leads to %q: %v", link, got, err)
		}
	}
}
