package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// The states of a node's process. `dev status` prints these values.
const (
	stateRunning = "running"
	statePaused  = "paused"
	stateStopped = "stopped" // by `dev stop`
	stateKilled  = "killed"  // by `dev kill`
	stateExited  = "ended"   // the process exited without being asked to
)

// leaderTimeout is how long awaitCatchUp waits for a node to find a leader. Reaching this timeout
// is not an error, because the node may be partitioned from the others.
const leaderTimeout = 1500 * time.Millisecond

// node starts, signals and monitors the child process of one cluster node, across restarts.
type node struct {
	program    Program
	spec       devlayout.NodeSpec
	clusterDir string
	args       []string
	starter    process.Starter
	console    io.Writer // receives the node's warnings, and a message when it exits

	actionMu sync.Mutex // allows only one action (kill, start, pause, …) at a time
	lease    string     // of the last action, or ""; guarded by actionMu

	mu        sync.Mutex
	state     string
	detail    string           // how the process exited
	process   *process.Process // the most recently started process; nil before the first start
	exitState string           // stateStopped or stateKilled if an exit was requested, else ""
	exitLines []string         // output lines that are not log records, such as a fatal error
	exitCause string           // the last fatal error or panic message that the process printed
}

// NodeInfo is the state of a node's process.
type NodeInfo struct {
	devlayout.NodeSpec
	State  string `json:"state"`
	PID    int    `json:"pid,omitempty"`    // 0 if the process has exited
	Detail string `json:"detail,omitempty"` // how the process exited
}

// FormatState returns the state with the PID or the cause of the exit: "running (process 7)".
func (i NodeInfo) FormatState() string {
	switch {
	case i.PID != 0:
		return fmt.Sprintf("%s (process %d)", i.State, i.PID)
	case i.Detail != "":
		return fmt.Sprintf("%s (%s)", i.State, i.Detail)
	}
	return i.State
}

func (n *node) info() NodeInfo {
	n.mu.Lock()
	defer n.mu.Unlock()
	info := NodeInfo{NodeSpec: n.spec, State: n.state, Detail: n.detail}
	if n.aliveLocked() {
		info.PID = n.process.ID()
	}
	return info
}

// alive reports whether the node has a process, which may be paused.
func (n *node) alive() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.aliveLocked()
}

func (n *node) aliveLocked() bool { return n.state == stateRunning || n.state == statePaused }

// do executes an action on the node's process (see api.ProcessActions). After "start" and "restart"
// it waits until the node serves HTTP. If the action succeeds, its lease replaces the node's lease,
// so that an earlier lease cannot undo it. lease may be "".
func (n *node) do(ctx context.Context, action, lease string) (err error) {
	n.actionMu.Lock()
	defer n.actionMu.Unlock()
	defer func() {
		if err == nil {
			n.lease = lease
		}
	}()
	switch action {
	case "kill":
		return n.terminate(stateKilled)
	case "stop":
		return n.terminate(stateStopped)
	case "start":
	case "restart":
		if n.alive() {
			if err := n.terminate(stateStopped); err != nil {
				return err
			}
		}
	case "pause":
		return n.signal(syscall.SIGSTOP, statePaused)
	case "resume":
		return n.signal(syscall.SIGCONT, stateRunning)
	default:
		return failure.New("unknown action %q", action)
	}
	if err := n.start(); err != nil {
		return err
	}
	return n.awaitServing(ctx)
}

// start starts the process, without waiting for it to serve.
func (n *node) start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.aliveLocked() {
		return failure.New("node %d is already started (%s)", n.spec.ID, n.state)
	}
	log, err := rotateLog(n.spec.Log)
	if err != nil {
		return err
	}
	read, write, err := os.Pipe()
	if err != nil {
		log.Close()
		return failure.New("cannot create a pipe for node %d: %s", n.spec.ID, words.Cause(err))
	}
	cmd := selfCommand(n.args)
	cmd.Stdout, cmd.Stderr = write, write
	logged := make(chan struct{})
	started, err := n.starter.Start(cmd, func(err error) {
		<-logged // print the node's final log lines before the message that it has exited
		n.onExit(err)
	})
	write.Close()
	if err != nil {
		read.Close()
		log.Close()
		return failure.New("cannot start node %d: %s", n.spec.ID, words.Cause(err))
	}
	n.process, n.state = started, stateRunning
	n.detail, n.exitState, n.exitLines, n.exitCause = "", "", nil, ""
	go func() {
		defer close(logged)
		n.copyLog(log, read)
	}()
	return nil
}

// onExit records that the process has exited. If the supervisor did not stop or kill it, onExit
// also prints a message for the user.
func (n *node) onExit(err error) {
	status := process.Ending(err)
	n.mu.Lock()
	unexpected := n.exitState == ""
	n.detail, n.state = status, cmp.Or(n.exitState, stateExited)
	if unexpected && n.exitCause != "" {
		n.detail += ": " + n.exitCause
	}
	n.mu.Unlock()
	if unexpected {
		fmt.Fprintf(n.console, "node %d exited unexpectedly (%s); the other nodes keep running. "+
			"Restart it with `drystone dev start %d%s`; its log is %s\n",
			n.spec.ID, status, n.spec.ID, n.program.dirFlag(n.clusterDir), n.spec.Log)
	}
}

// terminate ends the process and waits for it to exit. state is the node's state afterwards, and
// selects the signal: SIGKILL for stateKilled, SIGTERM for stateStopped.
func (n *node) terminate(state string) error {
	n.mu.Lock()
	if !n.aliveLocked() {
		defer n.mu.Unlock()
		return n.notRunningError()
	}
	n.exitState = state
	p := n.process
	n.mu.Unlock()
	if state == stateKilled {
		return n.signalError(p.Kill())
	}
	timeout := cli.StopTimeout + 2*time.Second
	killed, err := p.Stop(timeout)
	if killed {
		fmt.Fprintf(n.console, "node %d did not stop within %v and was killed\n", n.spec.ID, timeout)
	}
	return n.signalError(err)
}

// signal sends SIGSTOP or SIGCONT to pause or resume the process, and sets the node's state.
func (n *node) signal(sig syscall.Signal, state string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case !n.aliveLocked():
		return n.notRunningError()
	case n.state == state:
		return failure.New("node %d is already %s", n.spec.ID, state)
	}
	if err := n.process.Signal(sig); err != nil {
		return n.signalError(err)
	}
	n.state = state
	return nil
}

// signalError converts an error from signalling the process into an error for the user. It returns
// nil if err is nil.
func (n *node) signalError(err error) error {
	if err == nil {
		return nil
	}
	return failure.New("cannot signal node %d (process %d): %s", n.spec.ID, n.process.ID(),
		words.Cause(err))
}

// notRunningError returns the error for an action, such as kill or pause, on a node that is not
// running. The caller holds n.mu.
func (n *node) notRunningError() error {
	return failure.New("node %d is not running: its state is %s (%s)", n.spec.ID, n.state, n.detail).
		WithNext("Start it with `drystone dev start %d%s`.", n.spec.ID, n.program.dirFlag(n.clusterDir))
}

// awaitServing waits until the node responds over HTTP and has loaded its data, or exits. It waits
// for at most StopTimeout; a node that is still loading then is not an error.
func (n *node) awaitServing(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cli.StopTimeout)
	defer cancel()
	n.mu.Lock()
	exited := n.process.Done()
	n.mu.Unlock()
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for loading := false; ; {
		if s, err := httpclient.Status(ctx, n.spec.URL(), anonymous); err == nil {
			if loading = s.Loads(); !loading {
				return nil
			}
		} else if errors.Is(err, httpclient.ErrUnauthenticated) { // the node has --tokens
			return nil
		}
		select {
		case <-poll.C:
		case <-exited:
			return n.startError()
		case <-ctx.Done():
			if loading {
				return nil
			}
			return failure.New("node %d is running, but does not respond on %s", n.spec.ID, n.spec.HTTP).
				WithNext("See its log: %s", n.spec.Log)
		}
	}
}

// awaitCatchUp waits until a started node has caught up with the Raft log, for at most StopTimeout.
// It returns an error only if the node exits meanwhile. A rolling restart needs this wait: a binary
// that is too old for the log starts normally, and exits only when it applies the entries. The
// restart must then stop, and not go on to the next node.
func (n *node) awaitCatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cli.StopTimeout)
	defer cancel()
	for start, poll := time.Now(), time.Tick(10*time.Millisecond); ctx.Err() == nil; <-poll {
		if state := n.info().State; state == stateExited {
			return n.startError()
		} else if state != stateRunning || n.ready(ctx) {
			break
		}
		s, err := httpclient.Status(ctx, n.spec.URL(), anonymous)
		if err == nil && s.LeaderID == 0 && s.Health != api.HealthNeedsUpgrade &&
			time.Since(start) > leaderTimeout {
			break
		}
	}
	return nil
}

// startError returns the error for a node that exited during startup. It includes the message that
// the node printed, which may explain how to fix the problem.
func (n *node) startError() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	message := ""
	for _, line := range n.exitLines {
		if line != n.program.Name+": "+n.exitCause { // skip the cause: n.detail has it
			message += strings.TrimPrefix(line, "  ") + "\n"
		}
	}
	return failure.New("node %d exited during startup (%s)", n.spec.ID, n.detail).
		WithNext("%sSee its log: %s", message, n.spec.Log)
}

// ready reports whether the node passes its readiness check.
func (n *node) ready(ctx context.Context) bool {
	reply, err := httpclient.Do(ctx, http.MethodGet, n.spec.URL()+"/readyz", anonymous, nil)
	if err != nil {
		return false
	}
	defer reply.Body.Close()
	io.Copy(io.Discard, io.LimitReader(reply.Body, 64<<10))
	return reply.StatusCode == http.StatusOK
}

// anonymous is the empty credentials, without a token or TLS. By default, the nodes of a dev
// cluster require neither.
var anonymous httpclient.Credentials
