package main

import (
	"context"
	"encoding/json"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/pipelines"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/storeresp"
	"github.com/drystone-store/drystone/internal/store"
)

// storeMode, as the first argument, makes this program a node of the store that can be profiled.
// The address for RPCs and drystone's arguments follow.
const storeMode = "store-node"

// runIfNode runs a node of the store or a worker, and does not return, if this process was started
// with storeMode or pipelines.Mode. Otherwise it does nothing.
func runIfNode() {
	pipelines.RunIfWorker(os.Args[1:])
	if len(os.Args) < 4 || os.Args[1] != storeMode {
		return
	}
	control, args := os.Args[2], os.Args[3:]
	go func() { log.Fatal(library.Serve(control, new(library.Node))) }()
	app := cli.App{
		Name: "drystone", Version: "bench", Engines: cli.Engines{replica.Native},
		Machine: func(*slog.Logger) statemachine.Machine { return store.New() },
		API:     storeapi.Application, Routes: storehttp.Routes, RESP: storeresp.New,
	}
	os.Exit(command.Run(&app, args, os.Stdin, os.Stdout, os.Stderr))
}

// libraryName names a Raft library. Its callers run in the leader's process.
type libraryName string

const drystoneLog libraryName = "drystone"

// start starts a cluster of the library, and sets t.open. A workload is either "idle", or has the
// form OPERATION/IN-FLIGHT, such as write/64 (see library.Workload).
func (name libraryName) start(ctx context.Context, t *trial) error {
	leads := func(n *node) (leads bool) {
		return n.call(ctx, "Leads", struct{}{}, &leads) == nil && leads
	}
	program, peers := t.nodeProgram, t.peers()
	if name == "dragonboat" {
		program = t.dragonboat
	}
	if err := t.start(ctx, func(n *node) []string {
		config, _ := json.Marshal(library.Config{ // cannot fail for these types
			Library: string(name), Index: int(n.ID - 1), Peers: peers, Dir: n.Dir,
		})
		return []string{program, library.Mode, n.control, string(config)}
	}, leads); err != nil {
		return err
	}
	settle := func() error { return nil }
	if name == drystoneLog {
		if err := hastenSpares(ctx, t.cluster, leads); err != nil {
			return err
		}
		settle = func() error { return awaitSpares(ctx, t.cluster) }
	}
	if t.workloads[0] == idle {
		t.offerIdle()
		return settle()
	}
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		if err := t.findLeader(ctx, leads); err != nil {
			return nil, err
		}
		return t.nodes[0].prepareCallers(ctx, workload)
	}
	return warmUp(func() error {
		turn, err := t.open(ctx, "write/1024")
		if err == nil {
			_, err = turn(2 * t.warmUp)
		}
		return err
	}, settle)
}

func (n *node) prepareCallers(ctx context.Context, workload string) (load.Turn, error) {
	var w library.Workload
	w.Operation, w.InFlight = splitWorkload(workload)
	return n.prepareTurns(ctx, w)
}

// prepareTurns prepares a load in the node's process. It returns a load.Turn that runs the load
// there by RPC.
func (n *node) prepareTurns(ctx context.Context, workload any) (load.Turn, error) {
	return n.turns(ctx), n.call(ctx, "Prepare", workload, nil)
}

// turns returns a load.Turn that runs the load that is prepared in the node's process.
func (n *node) turns(ctx context.Context) load.Turn {
	return func(d time.Duration) (sample load.Sample, err error) {
		err = n.call(ctx, "Turn", d, &sample)
		return sample, err
	}
}
