package framework

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestMain makes this binary the program of an application when it is called by its name.
func TestMain(m *testing.M) {
	testscript.Main(overlapping{m}, map[string]func(){
		"jobs":            func() { program().Main() },
		"killed-in-batch": killInBatch,
		"fills-heap":      fillHeap,
		"miscounts":       miscount,
		"votes": func() { // a file in its directory says which release it is
			if _, err := os.Stat("old"); err == nil {
				release(1).Main()
			}
			release(2).Main()
		},
	})
}

// overlapping calls slow.Overlap only if the binary runs tests, because a program has other flags.
type overlapping struct{ tests *testing.M }

func (o overlapping) Run() int {
	slow.Overlap()
	return o.tests.Run()
}

// program is the job queue with a worker on each node, which fails at one job.
func program() *drystone.App[queue] {
	s := newJobs()
	s.app.Go(func(ctx context.Context, n *drystone.Node) error {
		for ctx.Err() == nil {
			job, err := s.take.Call(ctx, n, time.Minute)
			if err != nil {
				continue // there was none in time
			}
			if job.Job == "impossible" {
				return errors.New("this cannot be done")
			}
			s.done.Call(ctx, n, job.Lease)
		}
		return nil
	})
	return s.app.Help("Hands out jobs.")
}

// TestMainCommands runs a cluster and talks to it, by the commands of an application's program.
func TestMainCommands(t *testing.T) {
	jobs, err := exec.LookPath("jobs")
	if err != nil {
		t.Fatal(err)
	}
	dir, base := t.TempDir(), proc.FreeBase(t, 3)
	d := proc.StartDev(t, jobs, dir, "--base-port", strconv.Itoa(base))
	run := func(line string) (output string, status int) {
		t.Helper()
		c := exec.CommandContext(t.Context(), jobs, strings.Fields(line)...)
		c.Args[0], c.Dir = "jobs", dir
		out, _ := c.CombinedOutput()
		return string(out), c.ProcessState.ExitCode()
	}
	if output, _ := run("status"); strings.Contains(output, "at entry 0") {
		t.Errorf("the banner comes before the nodes have caught up: %s", output)
	}
	if !strings.Contains(d.Banner(), "curl -d '\"hello\"' http://") {
		t.Errorf("the banner proposes nothing: %s", d.Banner())
	}
	poll.Eventually(t, "status --check finds the cluster healthy", func() bool {
		output, status := run("status --check")
		return status == 0 && strings.Contains(output, "ok: node ")
	})
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"left", 0, "0\n"},
		{"done 1", 1, "jobs: The lease has ended\n"},
		{"done one", 2, "expected an integer"},
		{"dev kill 2", 0, "node 2 is killed"},
		{"member list", 0, "leader"},
		{"status", 0, "`jobs dev start 2`"},
		{"dev start 2", 0, "node 2 is running"},
		{"take --help", 0, "blocks until the operation is ready"},
		{"take --help", 0, "jobs take TEXT"},
		{"settings set Hold_Upgrades TRUE", 0, "hold-upgrades is now true on all nodes"},
		{"settings --json", 0, `"hold_upgrades":true`},
		{"status", 0, "previous release; run `jobs settings set hold-upgrades false`"},
		{"settings set hold-upgrades maybe", 2, "must be true or false"},
		{"--help", 0, "Hands out jobs.\n"},
		{"version", 0, "jobs "},
		{"explain needs-upgrade", 0, "Run the same release on all nodes"},
		{"explain not_found", 0, `"refused":true`},
		{"explain lease_lost", 0, "An error defined by this service"},
	} {
		if output, status := run(c.line); status != c.status || !strings.Contains(output, c.want) {
			t.Errorf("jobs %s: exit status %d: %s, want %d: %s", c.line, status, output, c.status, c.want)
		}
	}
	// If the log is slower than the timeout, the outcome is rightly unknown: a longer one is needed.
	for timeout := 100 * time.Millisecond; ; timeout *= 2 {
		output, status := run("--timeout " + timeout.String() + " take 1m")
		if status == 4 && strings.Contains(output, "With --timeout 1m it waits up to a minute") {
			break
		}
		late := status == cli.ExitUnknown || status == cli.ExitFailed // if it was never sent
		if !late || timeout > 10*time.Second {
			t.Fatalf("jobs take, with %v: exit status %d: %s", timeout, status, output)
		}
	}
	id, _ := run("--key K add one")
	if output, _ := run("request K"); output != "applied\n"+id {
		t.Errorf("the answer was %s, and later it is %s", id, output)
	}
	if output, status := run("add impossible"); status != 0 {
		t.Fatalf("exit status %d: %s", status, output)
	}
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for end := time.Now().Add(proc.Timeout); ; <-again.C {
		if strings.Contains(d.Errors(), "a worker of jobs: this cannot be done") {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the worker has not ended its node: %s", d.Errors())
		}
	}
}

// A restart fails if the program is too old for the log, so a loop of restarts stops at one node.
func TestMainRestartWithOldRelease(t *testing.T) {
	votes, err := exec.LookPath("votes")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	proc.StartDev(t, votes, dir, "--base-port", strconv.Itoa(proc.FreeBase(t, 3)))
	run := func(args ...string) ([]byte, error) {
		c := exec.CommandContext(t.Context(), votes, args...)
		c.Dir = dir
		return c.CombinedOutput()
	}
	if output, err := run("new-write"); err != nil {
		t.Fatalf("%s", output)
	}
	if err := os.WriteFile(filepath.Join(dir, "old"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	output, err := run("dev", "restart", "1")
	if err == nil || !strings.Contains(string(output), "node 1 exited during startup") {
		t.Errorf("%v: %s", err, output)
	}
	poll.Eventually(t, "the leader is killed", func() bool {
		output, _ := run("dev", "kill", "Leader")
		return strings.Contains(string(output), " is killed")
	})
	output, _ = run("dev", "kill", "leader")
	if !strings.Contains(string(output), "the cluster has no leader") {
		t.Errorf("with one node of three: %s", output)
	}
}

// miscount is a program whose write changes the state before it checks its input.
func miscount() {
	type counter struct{ Total int }
	app := drystone.New[counter]("miscounts")
	drystone.Write(app, "add", func(c *counter, _ *drystone.Context, n int) (int, error) {
		c.Total += n
		if c.Total > 10 {
			return 0, errors.New("too many")
		}
		return c.Total, nil
	})
	app.Main()
}

func TestDevReportsAChangeBeforeAnError(t *testing.T) {
	miscounts, err := exec.LookPath("miscounts")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	proc.StartDev(t, miscounts, dir, "--base-port", strconv.Itoa(proc.FreeBase(t, 3)))
	for _, c := range []struct{ input, want string }{
		{"11", "add has changed the field .Total"}, {"0", "too many"},
	} {
		add := exec.CommandContext(t.Context(), miscounts, "add", c.input)
		add.Args[0], add.Dir = "miscounts", dir
		output, err := add.CombinedOutput()
		t.Logf("%s", output)
		if err == nil || !strings.Contains(string(output), c.want) ||
			strings.Contains(string(output), "Nothing was changed") {
			t.Errorf("add %s: %v, want an error with %q", c.input, err, c.want)
		}
	}
}
