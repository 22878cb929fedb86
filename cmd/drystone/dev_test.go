package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// readLines decodes text with a JSON value on each line.
func readLines[T any](t *testing.T, text string) (out []T) {
	t.Helper()
	for line := range strings.Lines(text) {
		var v T
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		out = append(out, v)
	}
	return out
}

// devRecord is what dev keeps in its directory.
type devRecord struct {
	PID   int
	Base  int `json:"base_port"`
	Nodes []struct{ HTTP string }
}

func readDevRecord(t *testing.T, dir string) (r devRecord) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "dev.json"))
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// devRun is a dev cluster in the foreground of a test.
type devRun struct {
	t   *testing.T
	dir string
	*proc.Dev
}

// startDev starts a dev cluster and waits for its banner.
func startDev(t *testing.T, dir string, args ...string) *devRun {
	t.Helper()
	return &devRun{t, dir, proc.StartDev(t, self(t), "", append([]string{"--dir", dir}, args...)...)}
}

// dev runs one of dev's other commands.
func (d *devRun) dev(status int, args ...string) (out, errs string) {
	d.t.Helper()
	out, errs, got := drystone(d.t, append([]string{"dev", "--dir", d.dir}, args...)...)
	if got != status {
		d.t.Fatalf("dev %v: exit status %d, want %d: %s%s", args, got, status, out, errs)
	}
	return out, errs
}

func (d *devRun) states() (states string, pids []int) {
	d.t.Helper()
	out, _ := d.dev(cli.ExitOK, "--json", "status")
	type cluster struct {
		Nodes []struct {
			State string
			PID   int
		}
	}
	for _, n := range readLines[cluster](d.t, out)[0].Nodes {
		states += " " + n.State
		if n.PID != 0 {
			pids = append(pids, n.PID)
		}
	}
	return strings.TrimSpace(states), pids
}

// until waits until the nodes are in these states.
func (d *devRun) until(want string) {
	d.t.Helper()
	again := time.NewTicker(20 * time.Millisecond)
	defer again.Stop()
	got := ""
	for end := time.Now().Add(proc.Timeout); time.Now().Before(end); <-again.C {
		if got, _ = d.states(); got == want {
			return
		}
	}
	d.t.Fatalf("the nodes are %s, not %s", got, want)
}

// wait waits until dev has ended, and returns how it ended.
func (d *devRun) wait() string {
	d.t.Helper()
	select {
	case <-d.Done():
	case <-time.After(proc.Timeout):
		d.t.Fatal("dev does not end")
	}
	return process.Ending(d.Wait())
}

// gone waits until no process has any of these ids.
func gone(t *testing.T, pids []int) {
	t.Helper()
	again := time.NewTicker(5 * time.Millisecond)
	defer again.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), proc.Timeout)
	defer cancel()
	for _, pid := range pids {
		for !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) && !zombie(pid) {
			select {
			case <-again.C:
			case <-ctx.Done():
				t.Fatalf("process %d is still there", pid)
			}
		}
	}
}

// zombie reports whether a process has ended and its parent has not yet read the exit status.
func zombie(pid int) bool {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil { // macOS has no /proc
		state, _ := exec.Command("ps", "-o", "stat=", "-p", strconv.Itoa(pid)).Output()
		return strings.HasPrefix(strings.TrimSpace(string(state)), "Z")
	}
	_, rest, _ := strings.Cut(string(text), ") ")
	return strings.HasPrefix(rest, "Z")
}

// A dev cluster starts within a second. A node is killed, and the others go on; it is started
// again, and another is paused. The cluster ends, and starts again with its data.
func TestDev(t *testing.T) {
	t.Parallel()
	dir, base := t.TempDir(), strconv.Itoa(proc.FreeBase(t, 3))
	d := startDev(t, dir, "--base-port", base)
	n, err := strconv.Atoi(base)
	if err != nil {
		t.Fatal(err)
	}
	url := "http://" + proc.Loopback(n+1)
	for _, want := range []string{
		"3 nodes up", url + "/v1/status\n", "curl -d 10 " + url, "dev kill 3",
	} {
		if !strings.Contains(d.Banner(), want) {
			t.Errorf("the banner lacks %q: %s", want, d.Banner())
		}
	}
	on := "--endpoints=" + url
	wantOK(t, on, "push", "s", "one")

	// From another terminal.
	_, errs := d.dev(cli.ExitFailed)
	if !strings.Contains(errs, "already running in "+dir+" (process ") {
		t.Errorf("a second supervisor: %s", errs)
	}
	d.dev(cli.ExitOK, "kill", "2")
	if states, _ := d.states(); states != "running killed running" {
		t.Errorf("after kill: %s", states)
	}
	wantOK(t, on, "push", "s", "two")
	if out, _ := d.dev(cli.ExitOK, "status"); !strings.Contains(out, "killed") {
		t.Error(out)
	}
	_, errs = d.dev(cli.ExitFailed, "kill", "2")
	if !strings.Contains(errs, "node 2 is not running") {
		t.Error(errs)
	}
	_, errs = d.dev(cli.ExitFailed, "pause", "9")
	if !strings.Contains(errs, "there is no node 9") {
		t.Error(errs)
	}
	d.dev(cli.ExitOK, "start", "2")
	d.dev(cli.ExitFailed, "start", "2")
	d.dev(cli.ExitOK, "pause", "3")
	if states, _ := d.states(); states != "running running paused" {
		t.Errorf("after pause: %s", states)
	}
	wantOK(t, on, "push", "s", "three")
	d.dev(cli.ExitOK, "resume", "3")
	d.dev(cli.ExitFailed, "resume", "3")
	d.dev(cli.ExitOK, "restart", "1")
	d.dev(cli.ExitOK, "stop", "2")
	if states, _ := d.states(); states != "running stopped running" {
		t.Errorf("after stop: %s", states)
	}

	// If a node ends by itself, dev reports that, and the others go on.
	_, pids := d.states()
	if err := syscall.Kill(pids[1], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	gone(t, pids[1:2])
	d.dev(cli.ExitOK, "start", "2")
	d.dev(cli.ExitOK, "start", "3")
	if !strings.Contains(d.Errors(), "node 3 exited unexpectedly (signal: killed)") {
		t.Errorf("dev says: %s", d.Errors())
	}

	_, pids = d.states()
	d.dev(cli.ExitOK, "down")
	if how := d.wait(); how != "exit status 0" {
		t.Errorf("%s: %s", how, d.Errors())
	}
	gone(t, pids)

	// It is started again on other ports, and killed in the end.
	d = startDev(t, dir, "--base-port", strconv.Itoa(proc.FreeBase(t, 3)))
	on = "--endpoints=http://" + readDevRecord(t, dir).Nodes[1].HTTP
	if out := wantOK(t, on, "stack", "items", "s"); out != "three\ntwo\none\n" {
		t.Errorf("the data is %q", out)
	}
	_, _, status := drystone(t, "inspect", filepath.Join(dir, "node-1"))
	if status != cli.ExitOK && status != cli.ExitTorn { // the last write may be unfinished
		t.Errorf("inspect: exit status %d", status)
	}
	_, pids = d.states()
	d.dev(cli.ExitOK, "pause", "1")
	if err := d.Kill(); err != nil {
		t.Fatal(err)
	}
	gone(t, pids)
	d.dev(cli.ExitFailed, "status")

	// Another number of nodes than the data has is refused, unless the data may be deleted.
	_, errs = d.dev(cli.ExitFailed, "--nodes", "1")
	if !strings.Contains(errs, "contains a cluster of 3") {
		t.Error(errs)
	}
	base = strconv.Itoa(proc.FreeBase(t, 1))
	d = startDev(t, dir, "--nodes", "1", "--reset", "--base-port", base)
	if states, _ := d.states(); states != "running" {
		t.Errorf("after reset: %s", states)
	}
	if err := d.Signal(syscall.SIGINT); err != nil { // Ctrl-C
		t.Fatal(err)
	}
	if how := d.wait(); how != "exit status 0" {
		t.Errorf("%s: %s", how, d.Errors())
	}
}

// A detached cluster goes on when the command that started it has ended. dev down ends the cluster.
func TestDevDetached(t *testing.T) {
	t.Parallel()
	dir, base := t.TempDir(), strconv.Itoa(proc.FreeBase(t, 1))
	start := []string{"dev", "--dir", dir, "--nodes", "1", "--base-port", base, "--detach"}
	t.Cleanup(func() {
		if r := readDevRecord(t, dir); r.PID != 0 {
			_ = syscall.Kill(r.PID, syscall.SIGKILL)
		}
	})
	if banner := wantOK(t, start...); !strings.Contains(banner, "1 node up") {
		t.Error(banner)
	}
	if _, errs, status := drystone(t, start...); status != cli.ExitFailed ||
		!strings.Contains(errs, "already") {
		t.Errorf("once more: exit status %d: %s", status, errs)
	}
	d := &devRun{t: t, dir: dir}
	_, pids := d.states()
	d.dev(cli.ExitOK, "down")
	gone(t, pids)
	d.dev(cli.ExitFailed, "status")

	// After a reset it has the same directory and ports.
	d.dev(cli.ExitOK, "--reset", "--detach")
	if r := readDevRecord(t, dir); strconv.Itoa(r.Base) != base || len(r.Nodes) != 1 {
		t.Errorf("%+v", r)
	}
	d.dev(cli.ExitOK, "down")
}

// If all nodes end at their start, dev ends too, and prints their errors.
func TestDevWithoutNodes(t *testing.T) {
	t.Parallel()
	base := strconv.Itoa(proc.FreeBase(t, 3))
	for _, detach := range []string{"--detach", "--detach=false"} {
		d := &devRun{t: t, dir: t.TempDir()}
		_, errs := d.dev(cli.ExitFailed, "--base-port", base, detach, "--", "--bogus")
		if !strings.Contains(errs, "drystone: all nodes exited during startup") ||
			!strings.Contains(errs, "unknown flag: --bogus") {
			t.Errorf("%s: %s", detach, errs)
		}
		d.dev(cli.ExitFailed, "down") // nothing runs on
	}
}
