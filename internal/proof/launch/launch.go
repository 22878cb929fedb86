// Package launch runs nodes as processes on loopback, for tests, fault injection and benchmarks.
// It gives each node its ports, data directory and log file, and writes its `serve` arguments.
package launch

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/base/process"
)

// Node holds the addresses and files of one node, whose process may end and be started again.
type Node struct {
	ID               uint64
	Dir              string           // the data directory
	Peer, HTTP, RESP string           // addresses
	Process          *process.Process // the last one started, or nil

	starter process.Starter
	logFile string
}

// NewNode chooses free ports for a node, and names its files in the directory home.
func NewNode(starter process.Starter, home string, id uint64) (*Node, error) {
	free, err := ports.Free(3)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(home, fmt.Sprint("node-", id))
	return &Node{
		ID: id, Dir: dir, starter: starter, logFile: dir + ".log",
		Peer: ports.Loopback(free[0]), HTTP: ports.Loopback(free[1]), RESP: ports.Loopback(free[2]),
	}, nil
}

// ServeArgs returns the arguments that run the node with further flags.
func (n *Node) ServeArgs(flags ...string) []string {
	return append([]string{"serve", "--id", fmt.Sprint(n.ID), "--http", n.HTTP, "--dir", n.Dir},
		flags...)
}

// Start starts c as the node's process, and appends its output to the node's log. If c.Env is nil,
// the process inherits this process's environment, except for DRYSTONE_* and ETCD_*, which could
// set a server's flags. Start calls ended, unless it is nil, when the process has ended.
func (n *Node) Start(c *exec.Cmd, ended func(error)) error {
	log, err := os.OpenFile(n.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	c.Stdout, c.Stderr = log, log
	if c.Env == nil {
		c.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
			return strings.HasPrefix(variable, "DRYSTONE_") || strings.HasPrefix(variable, "ETCD_")
		})
	}
	if n.Process, err = n.starter.Start(c, ended); err != nil {
		return fmt.Errorf("cannot start node %d: %w", n.ID, err)
	}
	return nil
}

// Running reports whether the process exists. It may be paused.
func (n *Node) Running() bool { return n.Process != nil && n.Process.Running() }

// Kill ends the process, if there is one, with SIGKILL, and waits until it has ended.
func (n *Node) Kill() error {
	if n.Process == nil {
		return nil
	}
	return n.Process.Kill()
}

// Log returns the output of all of the node's processes, or the error of reading it.
func (n *Node) Log() string {
	text, err := os.ReadFile(n.logFile)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// LastLines returns at most count lines from the end of the log.
func (n *Node) LastLines(count int) []string {
	lines := strings.Split(strings.TrimSpace(n.Log()), "\n")
	return lines[max(0, len(lines)-count):]
}
