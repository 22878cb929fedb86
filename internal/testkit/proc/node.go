package proc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/launch"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// Timeout is the longest wait of this package. A test that waits longer fails, and prints the
// logs. It is long because the machine may be busy with other things.
const Timeout = 2 * time.Minute

const poll = 5 * time.Millisecond

var starter = process.NewStarter()

// Node is one `drystone serve`: a process that a test can kill, pause and start again.
type Node struct {
	*launch.Node

	tb     testing.TB
	binary string
	args   []string
	env    []string

	secure *http.Client // nil until Secure
	token  string
}

// URL returns http://host:port of the node, or https://host:port after Secure.
func (n *Node) URL() string {
	if n.secure != nil {
		return "https://" + n.HTTP
	}
	return "http://" + n.HTTP
}

// Pid returns the process id, or 0 if there is no process.
func (n *Node) Pid() int {
	if !n.Running() {
		return 0
	}
	return n.Process.ID()
}

// Start starts the process, and does not wait until it serves. Its log is appended to.
func (n *Node) Start(more ...string) {
	n.tb.Helper()
	if n.Running() {
		n.tb.Fatalf("node %d runs already", n.ID)
	}
	cmd := exec.Command(n.binary, slices.Concat(n.args, more)...)
	stableLeader := ElectionVariable + "=" + localcluster.StableElection.String()
	cmd.Env = slices.Concat([]string{stableLeader}, os.Environ(), n.env) // the last value counts
	if err := n.Node.Start(cmd, nil); err != nil {
		n.tb.Fatal(err)
	}
}

// Kill sends SIGKILL, and waits until the process has ended.
func (n *Node) Kill() {
	n.tb.Helper()
	n.signal(syscall.SIGKILL)
	n.Exited()
}

// Stop sends SIGTERM, waits until the process has ended, and returns its exit status.
func (n *Node) Stop() int {
	n.tb.Helper()
	n.signal(syscall.SIGTERM)
	return n.Exited()
}

// Pause sends SIGSTOP. On a busy machine, threads may go on for a while after it, so where there is
// a /proc, Pause waits until none runs. Resume lets the process go on.
func (n *Node) Pause() {
	n.tb.Helper()
	n.signal(syscall.SIGSTOP)
	n.wait("it is frozen", func(context.Context) error {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", n.Process.ID()))
		for _, thread := range threads {
			// "pid (name) state ..."; the name may hold anything.
			stat, _ := os.ReadFile(thread)
			if at := bytes.LastIndexByte(stat, ')'); at >= 0 && !bytes.HasPrefix(stat[at:], []byte(") T")) {
				return fmt.Errorf("a thread runs: %s", stat)
			}
		}
		return err
	})
}

// Resume sends SIGCONT.
func (n *Node) Resume() {
	n.tb.Helper()
	n.signal(syscall.SIGCONT)
}

// Restart calls Kill, Start and WaitServing.
func (n *Node) Restart() {
	n.tb.Helper()
	if n.Running() {
		n.Kill()
	}
	n.Start()
	n.WaitServing()
}

func (n *Node) signal(sig syscall.Signal) {
	n.tb.Helper()
	if !n.Running() {
		n.tb.Fatalf("node %d does not run\n%s", n.ID, n.Log())
	}
	if err := n.Process.Signal(sig); err != nil {
		n.tb.Fatalf("node %d: %v: %v\n%s", n.ID, sig, err, n.Log())
	}
}

// Exited waits until the process has ended, and returns its exit status, -1 after a signal.
func (n *Node) Exited() int {
	n.tb.Helper()
	timeout := time.NewTimer(Timeout)
	defer timeout.Stop()
	select {
	case <-n.Process.Done():
	case <-timeout.C:
		n.tb.Fatalf("node %d did not end\n%s", n.ID, n.Log())
	}
	var exit *exec.ExitError
	if errors.As(n.Process.Wait(), &exit) {
		return exit.ExitCode()
	}
	return 0
}

// WaitServing waits until the node answers over HTTP and has loaded its data.
func (n *Node) WaitServing() {
	n.tb.Helper()
	n.WaitStatus("its data is loaded", func(s api.Status) bool { return !s.Loads() })
}

// WaitReady waits until the node knows a leader and has caught up.
func (n *Node) WaitReady() {
	n.tb.Helper()
	n.waitOK("/readyz")
}

func (n *Node) waitOK(path string) {
	n.tb.Helper()
	n.wait("GET "+path, func(ctx context.Context) error {
		reply, err := n.get(ctx, path)
		if err != nil {
			return err
		}
		defer reply.Body.Close()
		if reply.StatusCode == http.StatusOK {
			return nil
		}
		text, _ := io.ReadAll(io.LimitReader(reply.Body, 4096))
		return fmt.Errorf("%s: %s", reply.Status, text)
	})
}

// Status asks the node for its status.
func (n *Node) Status(ctx context.Context) (api.Status, error) {
	var s api.Status
	reply, err := n.get(ctx, "/v1/status")
	if err != nil {
		return s, err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return s, fmt.Errorf("status: %s", reply.Status)
	}
	return s, json.NewDecoder(reply.Body).Decode(&s)
}

// WaitStatus waits until ok accepts the node's status, and returns the status.
func (n *Node) WaitStatus(what string, ok func(api.Status) bool) (s api.Status) {
	n.tb.Helper()
	n.wait(what, func(ctx context.Context) (err error) {
		if s, err = n.Status(ctx); err == nil && !ok(s) {
			err = fmt.Errorf("status is %+v", s)
		}
		return err
	})
	return s
}

// Get returns the body of the node's response to a GET, or "" if there is none.
func (n *Node) Get(path string) string {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	reply, err := n.get(ctx, path)
	if err != nil {
		return ""
	}
	defer reply.Body.Close()
	body, _ := io.ReadAll(reply.Body) // a partial body lacks what the test looks for
	return string(body)
}

func (n *Node) get(ctx context.Context, path string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URL()+path, nil)
	if err != nil {
		return nil, err
	}
	if n.secure != nil {
		r.Header.Set("Authorization", "Bearer "+n.token)
		return n.secure.Do(r)
	}
	return http.DefaultClient.Do(r)
}

// wait calls try until it succeeds. The test fails if the process ends or Timeout is over.
func (n *Node) wait(what string, try func(context.Context) error) {
	n.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	again := time.NewTicker(poll)
	defer again.Stop()
	for {
		attempt, end := context.WithTimeout(ctx, 2*time.Second)
		err := try(attempt)
		end()
		if err == nil {
			return
		}
		select {
		case <-again.C:
		case <-n.Process.Done():
			n.tb.Fatalf("node %d ended while the test waited for %s\n%s", n.ID, what, n.Log())
		case <-ctx.Done():
			n.tb.Fatalf("node %d: waited in vain for %s: %v\n%s", n.ID, what, err, n.Log())
		}
	}
}

// Log returns everything that the node's processes have logged.
func (n *Node) Log() string { return fmt.Sprintf("--- log of node %d\n%s", n.ID, n.Node.Log()) }

// end kills the process at the end of the test.
func (n *Node) end() {
	if err := n.Node.Kill(); err != nil {
		n.tb.Errorf("node %d: %v", n.ID, err)
	}
	if n.tb.Failed() {
		n.tb.Logf("--- end of the log of node %d\n%s", n.ID, strings.Join(n.LastLines(40), "\n"))
	}
}
