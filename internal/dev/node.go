package dev

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/failure"
	"github.com/drystone-store/drystone/internal/httpclient"
	"github.com/drystone-store/drystone/internal/process"
	"github.com/drystone-store/drystone/internal/words"
)

// The states of a node's process. `dev status` prints these values.
const (
	stateRunning = "running"
	statePaused  = "paused"
	stateStopped = "stopped" // by `dev stop`
	stateKilled  = "killed"  // by `dev kill`
	stateExited  = "ended"   // on its own
)

// leaderTimeout is how long awaitCatchUp waits for a node to find a leader. The node may be
// partitioned, which is not an error.
const leaderTimeout = 1500 * time.Millisecond

// node supervises the successive processes of one node.
type node struct {
	program    Program
	spec       NodeSpec
	clusterDir string
	args       []string
	starter    process.Starter
	console    io.Writer // receives the node's warnings, and a message when it exits

	actionMu sync.Mutex // serializes actions

	mu        sync.Mutex
	state     string
	detail    string           // how the process exited
	process   *process.Process // the latest; nil before the first start
	exitState string           // the state after a requested exit; "": no exit was requested
	exitLines []string         // output outside the log format, such as an exit message
	exitCause string           // the last error or panic in that output
}

// NodeInfo is the state of a node's process.
type NodeInfo struct {
	NodeSpec
	State  string `json:"state"`
	PID    int    `json:"pid,omitempty"`    // 0: there is no process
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

// do executes one of api.ProcessActions. After a start it waits until the node serves HTTP.
func (n *node) do(ctx context.Context, action string) error {
	n.actionMu.Lock()
	defer n.actionMu.Unlock()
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

// onExit records the exit of the process, and reports it to the user unless it was requested.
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

// terminate sends SIGKILL for stateKilled or SIGTERM for stateStopped, and waits for the process to
// exit. The node is then in that state.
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
	timeout := n.program.StopTimeout + 2*time.Second
	killed, err := p.Stop(timeout)
	if killed {
		fmt.Fprintf(n.console, "node %d did not stop within %v and was killed\n", n.spec.ID, timeout)
	}
	return n.signalError(err)
}

// signal pauses or resumes the process, which is then in the given state.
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

// signalError converts the error of sending a signal, which may be nil, into a message.
func (n *node) signalError(err error) error {
	if err == nil {
		return nil
	}
	return failure.New("cannot signal node %d (process %d): %s", n.spec.ID, n.process.ID(),
		words.Cause(err))
}

// notRunningError returns the error for an action that needs a process. The caller holds n.mu.
func (n *node) notRunningError() error {
	return failure.New("node %d is not running: its state is %s (%s)", n.spec.ID, n.state, n.detail).
		WithNext("Start it with `drystone dev start %d%s`.", n.spec.ID, n.program.dirFlag(n.clusterDir))
}

// awaitServing waits until the node responds over HTTP and has loaded its data, or exits. It waits
// for at most StopTimeout; a node that is still loading then is not an error.
func (n *node) awaitServing(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.program.StopTimeout)
	defer cancel()
	n.mu.Lock()
	exited := n.process.Done()
	n.mu.Unlock()
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for loading := false; ; {
		if s, err := httpclient.Status(ctx, n.spec.url(), ""); err == nil {
			if loading = s.Loads(); !loading {
				return nil
			}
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

// awaitCatchUp waits until the node has applied the log, for at most StopTimeout. A binary that is
// too old for the log exits only at that point, and a rolling restart must then stop with an error.
func (n *node) awaitCatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.program.StopTimeout)
	defer cancel()
	for start, poll := time.Now(), time.Tick(10*time.Millisecond); ctx.Err() == nil; <-poll {
		if state := n.info().State; state == stateExited {
			return n.startError()
		} else if state != stateRunning || n.ready(ctx) {
			break
		}
		s, err := httpclient.Status(ctx, n.spec.url(), "")
		if err == nil && s.LeaderID == 0 && s.Health != api.HealthNeedsUpgrade &&
			time.Since(start) > leaderTimeout {
			break
		}
	}
	return nil
}

// startError returns an error with the node's exit message, which may explain how to repair it.
func (n *node) startError() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	message := ""
	for _, line := range n.exitLines {
		if line != n.program.Name+": "+n.exitCause { // n.detail already contains the cause
			message += strings.TrimPrefix(line, "  ") + "\n"
		}
	}
	return failure.New("node %d exited during startup (%s)", n.spec.ID, n.detail).
		WithNext("%sSee its log: %s", message, n.spec.Log)
}

// ready reports whether the node passes its readiness check.
func (n *node) ready(ctx context.Context) bool {
	reply, err := httpclient.Do(ctx, http.MethodGet, n.spec.url()+"/readyz", "", nil)
	if err != nil {
		return false
	}
	defer reply.Body.Close()
	io.Copy(io.Discard, io.LimitReader(reply.Body, 64<<10))
	return reply.StatusCode == http.StatusOK
}
