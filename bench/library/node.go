// Package library is the node program of the in-process measurements. It runs one node of a
// replicated log, with the same state machine for every library, and runs the callers inside the
// leader's process. The benchmark controls it by RPC.
package library

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/rpc"
	"os"
	"runtime"
	"runtime/pprof"
	"slices"

	"github.com/drystone-store/drystone/bench/load"
)

// Config describes one node.
type Config struct {
	Library string   // a key of libraries
	Index   int      // of this node in Peers
	Peers   []string // host:port
	Dir     string
}

// replicatedLog is a node of one library.
type replicatedLog interface {
	// propose returns when the command is durable on a majority and applied on this node.
	propose(ctx context.Context, command []byte) error
	leads(ctx context.Context) bool
}

var libraries = map[string]func(Config) (replicatedLog, error){
	"drystone":        openDrystone,
	"hashicorp":       func(c Config) (replicatedLog, error) { return openHashicorp(c, false) },
	"hashicorp-tuned": func(c Config) (replicatedLog, error) { return openHashicorp(c, true) },
	"floor":           openFloor,
}

// Open starts a node, which runs until the process is killed.
func Open(c Config) (*Node, error) {
	open := libraries[c.Library]
	if open == nil {
		return nil, fmt.Errorf("unknown library %q", c.Library)
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, err
	}
	log, err := open(c)
	return &Node{log: log}, err
}

// Node has the methods that the benchmark calls by RPC. The zero value has no log to write to.
type Node struct {
	log     replicatedLog
	profile *os.File
}

// Serve answers RPCs at an address until the process ends.
func (n *Node) Serve(address string) error {
	server := rpc.NewServer()
	if err := server.Register(n); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	server.Accept(listener)
	return errors.New("the control port has closed")
}

// Leads reports whether this node is the leader.
func (n *Node) Leads(_ struct{}, leads *bool) error {
	*leads = n.log.leads(context.Background())
	return nil
}

// Write measures callers that propose commands.
func (n *Node) Write(s load.Spec, sample *load.Sample) error {
	*sample = measure(n.log.propose, s)
	return nil
}

// WriteOnce is like Write, with an idempotency key for each command. The library must be drystone.
func (n *Node) WriteOnce(s load.Spec, sample *load.Sample) error {
	*sample = measure(n.log.(*drystoneLog).proposeOnce, s)
	return nil
}

func measure(propose func(context.Context, []byte) error, s load.Spec) load.Sample {
	call := func(ctx context.Context, key int) error { return propose(ctx, newCommand(key)) }
	return load.Measure(context.Background(), slices.Repeat([]load.Call{call}, s.Callers), s)
}

// LiveBytes returns the size of the heap after a garbage collection.
func (n *Node) LiveBytes(_ struct{}, bytes *float64) error {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	*bytes = float64(m.HeapAlloc)
	return nil
}

// StartProfile begins to write a CPU profile to a file.
func (n *Node) StartProfile(path string, _ *struct{}) (err error) {
	if n.profile, err = os.Create(path); err != nil {
		return err
	}
	return pprof.StartCPUProfile(n.profile)
}

// StopProfile completes the profile.
func (n *Node) StopProfile(struct{}, *struct{}) error {
	pprof.StopCPUProfile()
	return n.profile.Close()
}
