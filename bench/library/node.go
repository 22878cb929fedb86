// Package library is the node program of the in-process measurements. It runs one node of a
// replicated log, with the same state machine for every library, and runs the callers inside the
// leader's process. The benchmark controls it by RPC.
package library

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/rpc"
	"os"
	"runtime"
	"runtime/pprof"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

// Config describes one node.
type Config struct {
	Library string   // see Open
	Index   int      // this node's index in Peers
	Peers   []string // host:port
	Dir     string
}

// Log is a node of one library.
type Log interface {
	// Propose returns when the command is durable on a majority and applied on this node.
	Propose(ctx context.Context, command []byte) error
	Leads(ctx context.Context) bool
}

// OrderedLog is a Log on which one caller can have many commands in flight.
type OrderedLog interface {
	Log
	// Producer returns a call that proposes size commands, which are applied in order.
	Producer(size int) load.Call
}

// KeyedLog is a Log that can deduplicate commands, so that a retry is applied only once.
type KeyedLog interface {
	Log
	// KeyedCaller returns a Propose that deduplicates, for use by a single goroutine.
	KeyedCaller(ctx context.Context) (Propose, error)
}

// Propose is a function with the contract of [Log.Propose].
type Propose func(ctx context.Context, command []byte) error

// Open starts a node of one of the libraries in this package.
func Open(c Config) (Log, error) {
	switch c.Library {
	case "drystone":
		return openDrystone(c)
	case "hashicorp":
		return openHashicorp(c, false)
	case "hashicorp-tuned":
		return openHashicorp(c, true)
	case "floor":
		return openFloor(c)
	}
	return nil, fmt.Errorf("unknown library %q", c.Library)
}

// Mode is the first argument of a node program. The address for RPCs and a Config in JSON follow.
const Mode = "library-node"

// Run runs a node until the process is killed.
func Run(args []string, open func(Config) (Log, error)) {
	var c Config
	if len(args) != 3 || args[0] != Mode || json.Unmarshal([]byte(args[2]), &c) != nil {
		log.Fatal("this program is a part of the benchmark; run: make bench-peers")
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		log.Fatal(err)
	}
	l, err := open(c)
	if err != nil {
		log.Fatal(err)
	}
	n := &Node{log: l, stopCallers: func() {}}
	log.Fatal(Serve(args[1], n))
}

// Node has the methods that the benchmark calls by RPC. The zero value has no Log, so it serves
// only profiles and LiveBytes.
type Node struct {
	Profiler
	log Log

	turn            load.Turn
	commandsPerCall int
	stopCallers     func()
}

// Serve answers RPCs to the methods of node at an address, until the process ends.
func Serve(address string, node any) error {
	server := rpc.NewServer()
	if err := server.Register(node); err != nil {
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
	*leads = n.log.Leads(context.Background())
	return nil
}

// Workload describes the callers that run inside the node's process.
type Workload struct {
	Operation string // "write", "ordered" for an OrderedLog, or "keyed" for a KeyedLog
	InFlight  int    // the number of commands in flight at a time
}

// Prepare stops the node's previous callers, and creates the callers for w. They run when Turn is
// called.
func (n *Node) Prepare(w Workload, _ *struct{}) error {
	n.stopCallers()
	ctx, stop := context.WithCancel(context.Background())
	n.stopCallers = stop
	calls, err := n.newCalls(ctx, w)
	if err != nil {
		return err
	}
	n.commandsPerCall = w.InFlight / len(calls)
	n.turn = load.InTurns(ctx, calls)
	return nil
}

// newCalls returns a call for each caller of a workload.
func (n *Node) newCalls(ctx context.Context, w Workload) (calls []load.Call, err error) {
	if w.Operation == "ordered" {
		return []load.Call{n.log.(OrderedLog).Producer(w.InFlight)}, nil
	}
	for range w.InFlight {
		propose := n.log.Propose
		if w.Operation == "keyed" {
			if propose, err = n.log.(KeyedLog).KeyedCaller(ctx); err != nil {
				return nil, err
			}
		}
		// Propose with the background context. With ctx, all callers would contend for one Done channel.
		calls = append(calls, func(_ context.Context, key int) error {
			return propose(context.Background(), newCommand(key))
		})
	}
	return calls, nil
}

// Turn runs the prepared callers for one benchmark turn of about d (see [load.Turn]). The sample's
// rate counts commands, not calls.
func (n *Node) Turn(d time.Duration, sample *load.Sample) (err error) {
	*sample, err = n.turn(d)
	sample.PerSecond *= float64(n.commandsPerCall)
	return err
}

// LiveBytes returns the size of the heap after a garbage collection.
func (n *Node) LiveBytes(_ struct{}, bytes *float64) error {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	*bytes = float64(m.HeapAlloc)
	return nil
}

// Profiler has the RPC methods that take a CPU profile of the process.
type Profiler struct{ file *os.File }

// StartProfile begins to write a CPU profile to a file.
func (p *Profiler) StartProfile(path string, _ *struct{}) (err error) {
	if p.file, err = os.Create(path); err != nil {
		return err
	}
	return pprof.StartCPUProfile(p.file)
}

// StopProfile completes the profile.
func (p *Profiler) StopProfile(struct{}, *struct{}) error {
	pprof.StopCPUProfile()
	return p.file.Close()
}
