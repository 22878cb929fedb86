package operations

import (
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
	"github.com/drystone-store/drystone/test/e2e"
)

func watched(n *proc.Node) warningtest.Node { return warningtest.Node{Get: n.Get, Log: n.Log} }

func TestWarningOfLowMemory(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{
		Nodes: 1, Env: []string{"GOMEMLIMIT=64MiB"},
		Flags: []string{"--max-data-bytes=0", "--unsafe-no-fsync", "--log-format=json"},
	}).Node(1)
	e2e.Fill(t, n.URL(), "jobs", 49<<20, 256<<10)
	warningtest.Expect(t, warning.MemoryLow, watched(n))
}

func TestHangUpIsIgnored(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1}).Node(1)
	if err := syscall.Kill(n.Pid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	poll.Eventually(t, "the log line", func() bool {
		return strings.Contains(n.Log(), "ignoring SIGHUP")
	})
	e2e.MustCall(t, "PUT", n.URL()+"/v1/stacks/s", "create", "")
	if status := n.Stop(); status != 0 {
		t.Errorf("the node exits with %d", status)
	}
}

// The warning names each flag that a setting overrides, and lasts as long as the difference.
func TestWarningOfIgnoredFlags(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1}).Node(1)
	e2e.MustCall(t, "PUT", n.URL()+"/v1/stacks/s", "create", "")
	n.Stop()
	n.Start("--max-data-bytes=200MiB", "--session-ttl=5m", "--max-sessions=10000")
	message := warningtest.Expect(t, warning.FlagIgnored, watched(n))
	if strings.Contains(message, "max-sessions") {
		t.Errorf("the warning names a flag that equals its setting: %s", message)
	}
	for _, setting := range []string{"max-data-bytes 200MiB", "session-ttl 5m0s"} {
		if !strings.Contains(message, "`drystone settings set "+setting+"`") {
			t.Errorf("the warning does not advise to set %s: %s", setting, message)
		}
		args := append([]string{"--endpoints", n.URL(), "settings", "set"}, strings.Fields(setting)...)
		if out, status := e2e.RunCommand(t, args...); status != 0 {
			t.Fatalf("settings set %s: exit %d: %s", setting, status, out)
		}
	}
	warningtest.ExpectGone(t, warning.FlagIgnored, watched(n))
}
