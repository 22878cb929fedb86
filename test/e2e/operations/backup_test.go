package operations

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
	"github.com/drystone-store/drystone/test/e2e"
)

// dumpStore returns every item, key and decision that backUpStore writes.
func dumpStore(t *testing.T, url string) string {
	dump := fmt.Sprintf("%q", e2e.Items(t, url, "jobs"))
	for _, path := range []string{"stacks", "kv?limit=1000", "decide/winner"} {
		reply, _ := e2e.MustCall(t, "GET", url+"/v1/"+path, "", "")
		dump += reply
	}
	for i := range 20 {
		reply, _ := e2e.MustCall(t, "GET", fmt.Sprintf("%s/v1/kv/key-%d", url, i), "", "")
		dump += reply
	}
	return dump
}

func TestBackupStore(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"native", "etcd"} {
		t.Run(engine, func(t *testing.T) { backUpStore(t, engine) })
	}
}

// backUpStore deletes a stack, and brings it back from each kind of source.
func backUpStore(t *testing.T, engine string) {
	t.Parallel()
	folder, file := t.TempDir(), filepath.Join(t.TempDir(), "file")
	c := proc.Start(t, proc.Options{Flags: []string{"--engine", engine, "--backup-to", folder}})
	url := c.Node(1).URL()
	var writers sync.WaitGroup
	for i := range 20 { // concurrent writes share entries
		writers.Go(func() {
			for j := range 10 {
				key := fmt.Sprintf("push-%d-%d", i, j)
				for range 2 { // the retry is no write
					e2e.MustCall(t, "POST", url+"/v1/stacks/jobs/push", key, `{"values":["`+key+`"]}`)
				}
			}
			key := fmt.Sprintf("key-%d", i)
			e2e.MustCall(t, "PUT", url+"/v1/kv/"+key, key, `{"value":"`+key+`"}`)
		})
	}
	writers.Wait()
	c.Node(2).Restart()
	e2e.MustCall(t, "POST", url+"/v1/decide/winner", "decide", `{"value":"ann"}`)
	e2e.WantExit(t, 0, "backup", file, "--endpoints", c.Followers()[0].HTTP)
	want := dumpStore(t, url)
	e2e.MustCall(t, "DELETE", url+"/v1/stacks/jobs", "delete", "")
	e2e.MustCall(t, "PUT", url+"/v1/kv/later", "later", `{"value":"1"}`)

	subfolder, lines := e2e.AwaitWrite(t, folder, 2, "deleteStack jobs")
	if len(lines) != 200+20+1+1 {
		t.Errorf("inspect --writes has %d lines", len(lines))
	}
	mistake := lines[len(lines)-1]
	e2e.WantExit(t, 1, "restore", c.Node(2).Dir, "--dir", filepath.Join(t.TempDir(), "in-use"))
	for _, n := range c.Nodes {
		n.Kill()
	}
	for i, source := range [][]string{
		{file}, {subfolder, "--before", mistake[0]}, {subfolder, "--before", mistake[1]},
		{c.Node(2).Dir, "--before", mistake[1]},
	} {
		o := proc.Options{Nodes: []int{3, 1, 1, 1}[i], Flags: []string{"--engine", engine}}
		e2e.WithRestored(t, o, source, func(url string) {
			if got := dumpStore(t, url); got != want {
				t.Errorf("%q restores\n%s\nand not\n%s", source, got, want)
			}
		})
	}
}

// TestBackupService uses the drystone program for a service, which keeps its operation backup.
// TestBackupUnderLoad takes a backup from a follower while clients write as fast as they can. Each
// client's restored stack has its first values in order, at least those that were acknowledged.
func TestBackupUnderLoad(t *testing.T) {
	t.Parallel()
	c, file := proc.Start(t, proc.Options{}), filepath.Join(t.TempDir(), "file")
	value := func(client int, i int64) string { return fmt.Sprintf("%d-%0500d", client, i) }
	var acknowledged [16]atomic.Int64
	var clients sync.WaitGroup
	done := make(chan struct{})
	stop := sync.OnceFunc(func() { close(done); clients.Wait() })
	defer stop()
	for client := range acknowledged {
		clients.Go(func() {
			url := fmt.Sprintf("%s/v1/stacks/s%d/push", c.Nodes[client%3].URL(), client)
			for count := &acknowledged[client]; !e2e.IsClosed(done); {
				i := count.Load()
				if status, _, _ := e2e.Post(url, fmt.Sprint(client, "-", i), value(client, i)); status == 200 {
					count.Add(1)
				}
			}
		})
	}
	var before [len(acknowledged)]int64
	poll.Eventually(t, "100 writes of each client", func() bool {
		for client := range before {
			before[client] = acknowledged[client].Load()
		}
		return slices.Min(before[:]) >= 100
	})
	e2e.WantExit(t, 0, "backup", file, "--endpoints", c.Followers()[0].HTTP)
	stop()
	e2e.KillAll(c)
	e2e.WithRestored(t, proc.Options{}, []string{file}, func(url string) {
		total := 0
		for client, least := range before {
			got := e2e.Items(t, url, fmt.Sprint("s", client))
			if total += len(got); int64(len(got)) < least {
				t.Errorf("client %d has %d values, but %d were acknowledged", client, len(got), least)
			}
			for i, v := range got {
				if v != value(client, int64(len(got)-1-i)) {
					t.Fatalf("value %d of client %d is %s", i, client, v)
				}
			}
		}
		t.Logf("%d restored items are equal", total)
	})
}

func TestBackupService(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	binary, folder, file := home+"/ledger", home+"/backups", home+"/file"
	build := exec.Command("go", "build", "-o", binary, "./testdata/ledger")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := proc.Start(t, proc.Options{Binary: binary, Flags: []string{"--backup-to", folder}})
	url := c.Node(1).URL()
	for i := range 50 {
		e2e.MustCall(t, "POST", url+"/v1/add", fmt.Sprint("add-", i), fmt.Sprintf(`"line %d"`, i))
	}
	want, _ := e2e.MustCall(t, "GET", url+"/v1/backup", "", "")
	e2e.WantExit(t, 0, "backup", file, "--endpoints", c.Node(3).HTTP)
	e2e.MustCall(t, "POST", url+"/v1/wipe", "wipe", "")
	subfolder, lines := e2e.AwaitWrite(t, folder, 1, "wipe -")
	if len(lines) != 51 || lines[0][2] != "add" || !strings.Contains(want, "line 49") {
		t.Fatalf("the writes are %q, and the state is %s", lines, want)
	}
	for _, source := range [][]string{{file}, {subfolder, "--before", lines[50][0]}} {
		e2e.WithRestored(t, proc.Options{Binary: binary}, source, func(url string) {
			if got, _ := e2e.MustCall(t, "GET", url+"/v1/backup", "", ""); got != want {
				t.Errorf("%q restores %s", source, got)
			}
		})
	}
}

func TestBackupLog(t *testing.T) {
	t.Parallel()
	home, ports := t.TempDir(), proc.FreePorts(t, 4)
	propose := e2e.OpenJournal(t, drystone.Options{
		Dir: home + "/old", Peer: proc.Loopback(ports[0]), HTTP: proc.Loopback(ports[1]),
		Flags: []string{"--backup-to=" + home + "/backups"},
	})
	propose("a")
	subfolder, lines := e2e.AwaitWrite(t, home+"/backups", 1, "propose -")
	propose("b")
	e2e.WantExit(t, 0, "backup", home+"/file", "--endpoints", proc.Loopback(ports[1]))
	index, _ := strconv.Atoi(lines[0][0])
	e2e.WantExit(t, 0, "restore", subfolder, "--dir", home+"/ac", "--before", strconv.Itoa(index+1))
	e2e.WantExit(t, 0, "restore", home+"/file", "--dir", home+"/abc")
	for i, want := range []string{"ac", "abc"} {
		o := drystone.Options{Dir: home + "/" + want, Peer: proc.Loopback(ports[2+i])}
		if got := e2e.OpenJournal(t, o)("c"); got != want {
			t.Errorf("the restored state is %q, not %q", got, want)
		}
	}
}

// TestBackupSamples restores backups of format version 1. Never rewrite them.
func TestBackupSamples(t *testing.T) {
	t.Parallel()
	const samples = "testdata/backup-1/"
	for want, source := range map[string][]string{
		"one three two": {samples + "full.backup"},
		"one two":       {samples + "subfolder", "--before", "2026-12-26T05:47:05.206Z"},
	} {
		e2e.WithRestored(t, proc.Options{Nodes: 1}, source, func(url string) {
			color, _ := e2e.MustCall(t, "GET", url+"/v1/kv/color", "", "")
			jobs := slices.Sorted(slices.Values(e2e.Items(t, url, "jobs")))
			if strings.Join(jobs, " ") != want || color != "red" {
				t.Errorf("%q restores %q and %q", source, jobs, color)
			}
		})
	}
}

func TestBackupRefusals(t *testing.T) {
	t.Parallel()
	const samples = "testdata/backup-1/"
	target := filepath.Join(t.TempDir(), "new", "dir")
	refused := func(want string, source ...string) {
		t.Helper()
		out := e2e.WantExit(t, 1, append([]string{"restore", "--dir", target}, source...)...)
		_, err := os.Stat(filepath.Dir(target))
		if err == nil || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("restore %q: %v, and prints %s", source, err, out)
		}
	}
	refused(`it has the state at index 6`, samples+"full.backup", "--before", "6")
	refused(`to index 7`, samples+"subfolder", "--before", "2020-01-01T00:00:00Z")
	// East of Greenwich, the local time with a Z is hours ahead. The samples' own times leave out
	// something, and so are accepted whatever this machine's clock shows.
	later := time.Now().Add(time.Hour)
	if end := time.Date(2026, 12, 27, 0, 0, 0, 0, time.UTC); later.Before(end) {
		later = end
	}
	for _, source := range []string{"subfolder", "full.backup"} {
		refused(`is in the future`, samples+source, "--before", later.Format(time.RFC3339))
	}
	files, _ := filepath.Glob(samples + "subfolder/*")
	for _, file := range append(files, samples+"full.backup") {
		for _, damage := range []string{"damaged", "cut short"} {
			home := t.TempDir()
			if err := os.CopyFS(home, os.DirFS(samples)); err != nil {
				t.Fatal(err)
			}
			path := strings.Replace(file, samples, home+"/", 1)
			source := filepath.Dir(path)
			if !strings.HasSuffix(source, "subfolder") {
				source = path
			}
			content, _ := os.ReadFile(path)
			if damage == "damaged" {
				content[len(content)-20] ^= 4
			} else {
				content = content[:len(content)-20]
			}
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
			if damage == "cut short" && file == files[len(files)-1] { // a torn tail
				e2e.WantExit(t, 0, "inspect", source)
				continue
			}
			place := regexp.QuoteMeta(path) + " is " + damage + ` at offset \d+`
			refused(place, source)
			if out := e2e.WantExit(t, 5, "inspect", source); !regexp.MustCompile(place).MatchString(out) {
				t.Errorf("inspect prints %s", out)
			}
		}
	}
	e2e.WantExit(t, 2, "restore", samples+"subfolder", "--dir", target, "--before", "")
	e2e.WantExit(t, 0, "restore", samples+"subfolder", "--dir", target)
	before := fileHashes(t, target)
	e2e.WantExit(t, 1, "restore", samples+"full.backup", "--dir", target)
	if !maps.Equal(before, fileHashes(t, target)) {
		t.Error("restore changed a directory that holds data")
	}
}

// TestBackupSlowClients stalls as many backups as a node allows, and then stops the node.
func TestBackupSlowClients(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1}).Node(1)
	e2e.Fill(t, n.URL(), "jobs", 40<<20, 512<<10)
	file := filepath.Join(t.TempDir(), "file")
	e2e.WantExit(t, 0, "backup", file, "--endpoints", n.HTTP)
	good, _ := os.ReadFile(file)
	var stalled []io.ReadCloser
	for _, want := range []int{200, 200, 200, 200, 429} {
		r, _ := http.NewRequest("GET", n.URL()+"/v1/backup", nil)
		if want == 429 {
			r.Header.Set("Drystone-Timeout", "100ms")
		}
		reply, err := http.DefaultClient.Do(r)
		if err != nil || reply.StatusCode != want {
			t.Fatalf("backup %d: %v, %v", len(stalled)+1, reply, err)
		}
		defer reply.Body.Close()
		stalled = append(stalled, reply.Body)
	}
	e2e.MustCall(t, "DELETE", n.URL()+"/v1/stacks/jobs-0", "delete", "")
	if late, err := io.ReadAll(stalled[0]); err != nil || len(late) < 40<<20 {
		t.Fatalf("a backup from before the delete has %d bytes: %v", len(late), err)
	}
	stalled[1].Close()
	e2e.WantExit(t, 0, "backup", os.DevNull, "--endpoints", n.HTTP)
	if status := n.Stop(); status != 0 {
		t.Errorf("the node exits with %d", status)
	}
	if _, err := io.ReadAll(stalled[2]); err == nil {
		t.Error("an aborted backup ends like a complete response")
	}
	e2e.WantExit(t, 1, "backup", file, "--endpoints", n.HTTP, "--timeout", "100ms")
	left, _ := os.ReadDir(filepath.Dir(file))
	if kept, _ := os.ReadFile(file); !bytes.Equal(kept, good) || len(left) != 1 {
		t.Errorf("a failed backup changed the file, or left %v", left)
	}
}

// TestBackupCopies copies a subfolder while its node appends, adds and deletes files.
func TestBackupCopies(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{
		"--backup-to", folder, "--backup-every", "1ms", "--backup-keep", "2s",
	}}).Node(1)
	e2e.MustCall(t, "PUT", n.URL()+"/v1/stacks/first", "first", "")
	var first []string
	poll.Eventually(t, "a full backup", func() bool {
		first, _ = filepath.Glob(folder + "/*/full-*")
		return len(first) > 0
	})
	var writer sync.WaitGroup
	done := make(chan struct{})
	defer writer.Wait()
	defer close(done)
	writer.Go(func() {
		for !e2e.IsClosed(done) {
			e2e.Post(n.URL()+"/v1/stacks/jobs/push", "", strings.Repeat("x", 1000))
		}
	})
	for afterDeletion := 0; afterDeletion < 10; {
		home, began := t.TempDir(), time.Now()
		exec.Command("cp", "-r", filepath.Dir(first[0]), home+"/copy").Run() // files may vanish
		if time.Since(began) < 2*time.Second {
			e2e.WantExit(t, 0, "restore", home+"/copy", "--dir", home+"/dir")
		}
		if _, err := os.Stat(first[0]); err != nil {
			afterDeletion++
		}
		os.RemoveAll(home)
	}
}

// TestBackupFolderHangs puts a named pipe in the place of a log file, so that opening it blocks.
func TestBackupFolderHangs(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--backup-to", folder}}).Node(1)
	e2e.MustCall(t, "PUT", n.URL()+"/v1/stacks/first", "first", "")
	subfolder, _ := e2e.AwaitWrite(t, folder, 1, "createStack first")
	n.Stop()
	if err := syscall.Mkfifo(subfolder+"/log-00000000000000000099.backup", 0o600); err != nil {
		t.Fatal(err)
	}
	n.Start()
	n.WaitReady()
	e2e.Fill(t, n.URL(), "jobs", 40<<20, 512<<10) // more than the queue holds
	warningtest.Expect(t, warning.BackupStalled, watched(n))
	e2e.WantExit(t, 0, "status", "--check", "--endpoints", n.HTTP)
	if status := n.Stop(); status != 0 {
		t.Errorf("the node exits with %d", status)
	}
}
