package main

import (
	"context"
	"encoding/json"
	"log"
	"log/slog"
	"os"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/storeresp"
	"github.com/drystone-store/drystone/internal/store"
)

// The benchmark runs its own binary as a node, with one of these as the first argument, and the
// address for RPCs as the second.
const (
	libraryMode = "library-node" // then a library.Config in JSON
	storeMode   = "store-node"   // then drystone's arguments; unlike drystone, it can be profiled
)

// runIfNode does not return if this process was started as a node.
func runIfNode() {
	if len(os.Args) < 4 {
		return
	}
	switch mode, control, args := os.Args[1], os.Args[2], os.Args[3:]; mode {
	case libraryMode:
		var config library.Config
		if err := json.Unmarshal([]byte(args[0]), &config); err != nil {
			log.Fatal(err)
		}
		n, err := library.Open(config)
		if err != nil {
			log.Fatal(err)
		}
		log.Fatal(n.Serve(control))
	case storeMode:
		go func() { log.Fatal(new(library.Node).Serve(control)) }()
		app := cli.App{
			Name: "drystone", Version: "bench", Engines: cli.Engines{replica.Native},
			Machine: func(*slog.Logger) statemachine.Machine { return store.New() },
			API:     storeapi.Application, Routes: storehttp.Routes, RESP: storeresp.New,
		}
		os.Exit(command.Run(&app, args, os.Stdin, os.Stdout, os.Stderr))
	}
}

// measureLibrary returns the experiment for a library, whose callers run in the leader's process.
// Its operations are "write", and for drystone "keyed".
func measureLibrary(name string) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error {
		leads := func(n *node) (leads bool) {
			return n.call(ctx, "Leads", struct{}{}, &leads) == nil && leads
		}
		peers := t.peers()
		if err := t.start(ctx, func(n *node) []string {
			config, _ := json.Marshal(library.Config{ // cannot fail for these types
				Library: name, Index: int(n.ID - 1), Peers: peers, Dir: n.Dir,
			})
			return []string{t.self, libraryMode, n.control, string(config)}
		}, leads); err != nil {
			return err
		}
		fill := func() error {
			spec := load.Spec{Callers: 1024, For: 2 * t.warmUp}
			return t.nodes[0].call(ctx, "Write", spec, new(load.Sample))
		}
		settle := func() error { return nil }
		if name == "drystone" {
			settle = func() error { return awaitSpares(ctx, t.cluster) }
		}
		if err := warmUp(fill, settle); err != nil {
			return err
		}
		for _, workload := range t.workloads {
			if err := t.findLeader(ctx, leads); err != nil {
				return err
			}
			if err := t.measure(ctx, workload, func() (sample load.Sample, err error) {
				operation, callers := splitWorkload(workload)
				method := map[string]string{"write": "Write", "keyed": "WriteOnce"}[operation]
				err = t.nodes[0].call(ctx, method, t.spec(callers), &sample)
				return sample, err
			}); err != nil {
				return err
			}
		}
		return nil
	}
}
