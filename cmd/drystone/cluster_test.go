package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// self returns the path of this test binary under the name drystone. It behaves like drystone then:
// see TestMain.
func self(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath("drystone")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// drystone runs a command and returns its output and exit status.
func drystone(t *testing.T, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	return drystoneReads(t, nil, args...)
}

// drystoneReads is drystone with standard input.
func drystoneReads(t *testing.T, in io.Reader, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), proc.Timeout)
	defer cancel()
	c := exec.CommandContext(ctx, self(t), args...)
	c.Args[0] = "drystone"
	c.Dir = t.TempDir()
	var out, errs bytes.Buffer
	c.Stdin, c.Stdout, c.Stderr = in, &out, &errs
	var exit *exec.ExitError
	if err := c.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatalf("%v: %v", args, err)
	}
	return out.String(), errs.String(), c.ProcessState.ExitCode()
}

// wantOK runs a command that must succeed.
func wantOK(t *testing.T, args ...string) string {
	t.Helper()
	out, errs, status := drystone(t, args...)
	if status != cli.ExitOK {
		t.Fatalf("%v: exit status %d: %s", args, status, errs)
	}
	return out
}

// atEnd is an empty input that calls a function before it reports its end.
type atEnd func()

func (do atEnd) Read([]byte) (int, error) {
	do()
	return 0, io.EOF
}

// A leader loses its followers in the middle of a write, so the outcome is unknown. The command
// says so, and prints another command that settles the write without executing it twice.
func TestUnknownOutcomeIsSettledByItsKey(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Binary: self(t), Flags: []string{"--election", "1s"}})
	value := bytes.Repeat([]byte("x"), 1<<17) // more than fits between two processes
	var said, stack string
	for try := 0; said == ""; try++ {
		stack = fmt.Sprint("s", try)
		if try == 10 {
			t.Fatal("no write met a leader without followers")
		}
		leader := c.WaitLeader()
		followers := c.Followers()
		// The command has started once it has read most of the value. However long that took, it
		// sends the write at once.
		pauses := atEnd(func() {
			for _, n := range followers {
				n.Pause()
			}
		})
		_, errs, status := drystoneReads(t, io.MultiReader(bytes.NewReader(value), pauses),
			"--endpoints", leader.URL(), "--timeout", "5s", "push", stack, "-")
		switch status {
		case cli.ExitUnknown:
			said = errs
		case cli.ExitFailed: // it had noticed before the write came
			if !strings.Contains(errs, "no leader") {
				t.Fatal(errs)
			}
		case cli.ExitOK: // a follower had it before it stood still
		default:
			t.Fatalf("exit status %d: %s", status, errs)
		}
		for _, n := range c.Nodes {
			if n != leader {
				n.Resume()
			}
		}
		c.WaitReady()
	}
	_, command, found := strings.Cut(said, "\n    drystone ")
	if !found {
		t.Fatalf("no command that settles it: %s", said)
	}
	again := strings.Fields(strings.Split(command, "\n")[0])
	if again[0] != "--key" || !strings.Contains(said, "request "+again[1]+" is unknown") {
		t.Fatalf("the request is not named: %s", said)
	}
	for range 2 {
		out, errs, _ := drystoneReads(t, bytes.NewReader(value), again...)
		if out != "1\n" {
			t.Errorf("it was pushed again: %s%s", out, errs)
		}
	}
	_, command, found = strings.Cut(command, "\n    drystone ")
	fence := strings.Fields(strings.Split(command, "\n")[0])
	if out := wantOK(t, fence...); !found || !strings.HasPrefix(out, "applied\n{\"size\":1,") {
		t.Errorf("%v says %s", fence, out)
	}
	out := wantOK(t, "--endpoints", strings.Join(c.URLs(), ","), "size", stack)
	if out != "1\n" {
		t.Errorf("the stack holds %s", out)
	}
}

// A cluster is not well while it waits for a node that was replaced: no other node may be stopped.
func TestCheckDuringAReplacement(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Binary: self(t)})
	all := strings.Join(c.URLs(), ",")
	c.Node(2).Kill()
	wantOK(t, "--endpoints", all, "--timeout", "1m", "member", "replace", "2")
	for end := time.Now().Add(proc.Timeout); ; { // a busy machine may have an election meanwhile
		out, errs, status := drystone(t, "--endpoints", all, "status", "--check")
		if status != cli.ExitFailed || time.Now().After(end) {
			t.Fatalf("exit status %d: %s%s", status, out, errs)
		}
		if strings.Contains(out, "node 2 has not joined yet\nStart node 2 with an empty") {
			return
		}
	}
}

// Without a majority, a write is refused with an explanation, and the status says what is missing.
func TestNoQuorum(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Binary: self(t)})
	left := c.Node(2)
	c.Node(1).Kill()
	c.Node(3).Kill()
	left.WaitStatus("no leader", func(s api.Status) bool { return s.Role == "pre_candidate" })
	all := strings.Join(c.URLs(), ",")
	out, errs, status := drystone(t, "--json", "--endpoints", all, "--timeout", "1s", "push", "s", "x")
	if status != cli.ExitFailed || out != "" || !strings.Contains(errs, `"outcome":"not_applied"`) {
		t.Errorf("exit status %d: %s%s", status, out, errs)
	}
	out = wantOK(t, "--endpoints", all, "status")
	if !strings.Contains(out, "no_leader: 1 of 3 voters available, but a majority needs 2") ||
		!strings.Contains(out, "node 1 and node 3 unreachable") ||
		!strings.Contains(out, "\nRestart nodes 1 and 3") {
		t.Error(out)
	}
	checked, errs, status := drystone(t, "--endpoints", all, "status", "--check")
	if status != cli.ExitFailed || !strings.Contains(checked, "\nRestart nodes 1 and 3") {
		t.Errorf("with --check: exit status %d: %s%s", status, checked, errs)
	}
	// One running node is enough to get the status of the whole cluster.
	if out := wantOK(t, "--endpoints", left.URL(), "status"); strings.Count(out, "unreachable") < 2 {
		t.Error(out)
	}
}

// inspect tells the three states of a log apart: complete, torn in its last write, and damaged in a
// part that was durable.
func TestInspectTellsTornFromCorrupt(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 1, Binary: self(t)})
	n := c.Node(1)
	for range 3 {
		wantOK(t, "--endpoints", n.URL(), "push", "s", "some value that is long enough to be seen")
	}
	n.Kill()
	entries := inspected(t, n.Dir)
	if len(entries) < 3 {
		t.Fatalf("three writes left %d entries", len(entries))
	}
	for _, way := range []struct {
		at     int // entry, from the end
		status int
		class  string
	}{{1, cli.ExitTorn, "torn_tail"}, {3, cli.ExitCorrupt, "corrupt"}} {
		e := entries[len(entries)-way.at]
		flip(t, n.Dir, e)
		out, errs, status := drystone(t, "inspect", n.Dir)
		if status != way.status || !strings.Contains(out, "\n"+way.class+"\n") ||
			!strings.Contains(errs, e.File) {
			t.Errorf("%+v: exit status %d\n%s%s", way, status, out, errs)
		}
		if _, _, status := drystone(t, "inspect", "--json", n.Dir); status != way.status {
			t.Errorf("%+v: exit status %d with --json", way, status)
		}
		flip(t, n.Dir, e) // back
		if out, errs, status := drystone(t, "inspect", n.Dir); status != cli.ExitOK {
			t.Errorf("after mending: exit status %d\n%s%s", status, out, errs)
		}
	}
	// A node with a damaged log does not start, and says where the damage is.
	flip(t, n.Dir, entries[len(entries)-3])
	n.Start()
	if status := n.Exited(); status != cli.ExitFailed {
		t.Errorf("exit status %d\n%s", status, n.Log())
	}
	if !strings.Contains(n.Log(), "is damaged: file wal-") ||
		!strings.Contains(n.Log(), "drystone inspect") {
		t.Error(n.Log())
	}
}

// After a clean stop no write can be torn, so a single node refuses a log whose last write is
// invalid.
func TestLastWriteIsDamageAfterCleanStop(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1, Binary: self(t)}).Node(1)
	for range 2 {
		wantOK(t, "--endpoints", n.URL(), "push", "s", "some value")
	}
	n.Stop()
	entries := inspected(t, n.Dir)
	flip(t, n.Dir, entries[len(entries)-1])
	if out, errs, status := drystone(t, "inspect", n.Dir); status != cli.ExitCorrupt {
		t.Errorf("inspect: exit status %d\n%s%s", status, out, errs)
	}
	n.Start()
	status := n.Exited()
	if status != cli.ExitFailed || !strings.Contains(n.Log(), "is damaged: file wal-") {
		t.Errorf("exit status %d\n%s", status, n.Log())
	}
}

// record is what inspect --json says of one.
type record struct {
	File, Kind     string
	Offset, Length int64
}

// inspected returns the entries that inspect --json lists.
func inspected(t *testing.T, dir string) (entries []record) {
	t.Helper()
	for _, r := range readLines[record](t, wantOK(t, "inspect", "--json", dir)) {
		if r.Kind == "entry" {
			entries = append(entries, r)
		}
	}
	return entries
}

// flip changes the last byte of a record. A second call changes it back.
func flip(t *testing.T, dir string, r record) {
	t.Helper()
	f, err := os.OpenFile(dir+"/"+r.File, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err = f.ReadAt(b[:], r.Offset+r.Length-1); err == nil {
		b[0] ^= 0x40
		_, err = f.WriteAt(b[:], r.Offset+r.Length-1)
	}
	if err != nil {
		t.Fatal(err)
	}
}
