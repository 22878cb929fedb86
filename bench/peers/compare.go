package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

// comparer compares two drystone binaries, A and B, whose clusters alternate in benchmark turns.
type comparer struct {
	a           string // the path of binary A; B is options.drystone
	secure      bool   // B runs with --certs
	connections counts
	valueBytes  uint
	keyed, pops bool
	dataMiB     int // the amount of data in the cluster, with -backup
}

func compareMode(o *options) func(context.Context) error {
	o.rounds = 6
	o.duration = 1500 * time.Millisecond
	c := &comparer{connections: counts{64}}
	flag.Var(&c.connections, "connections", "comma-separated numbers of connections to measure")
	flag.UintVar(&c.valueBytes, "size", load.ValueBytes, "size of each value in bytes")
	flag.BoolVar(&c.keyed, "keyed", false, "give each request an idempotency key")
	flag.BoolVar(&c.pops, "pops", false, "pop a value after each push")
	flag.BoolVar(&c.secure, "tls", false, "run B with TLS and tokens, to measure their cost")
	backup := flag.Bool("backup", false, "measure how backups slow down the writes of B; needs no A")
	flag.IntVar(&c.dataMiB, "data", 100, "with -backup: MiB of data in the cluster")
	setUsage("make compare A=BINARY COMPARE='FLAGS'\n"+
		"Compares the speed of ./drystone, called B, with that of A.", nil)
	return func(ctx context.Context) error {
		if *backup {
			return run(ctx, o, c.backupPlan(), os.Stdout)
		}
		if c.a = flag.Arg(0); flag.NArg() != 1 {
			return errUsage
		}
		return run(ctx, o, c.plan(), os.Stdout)
	}
}

func (c *comparer) plan() (p plan) {
	var workloads []string
	for _, n := range c.connections {
		workload := fmt.Sprint("push/", n)
		workloads = append(workloads, workload)
		for _, r := range []row{{title: "requests", metric: throughput}, {title: "CPU", metric: cpu}} {
			r = newRow(workload, r.title+", B/A", r.metric, "B "+workload, "A "+workload)
			r.ofBuilds = true
			p.rows = append(p.rows, r)
		}
	}
	p.contenders = []experiment{
		{"A", 3, c.side(c.a, false), workloads},
		{"B", 3, c.side("", c.secure), workloads},
	}
	p.maxMargin = 0.05
	return p
}

func (c *comparer) side(binary string, secure bool) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) (err error) {
		s := &drystoneServer{cluster: t.cluster, binary: binary, keyed: c.keyed}
		if secure {
			err = s.serveSecurely(ctx)
		} else {
			err = s.serve(ctx)
		}
		if err != nil {
			return err
		}
		t.open = func(ctx context.Context, workload string) (load.Turn, error) {
			calls, err := c.connect(ctx, s, workload)
			return load.InTurns(ctx, calls), err
		}
		return s.warm(ctx)
	}
}

// connect returns the calls of a workload, with their connections spread over the nodes. It begins
// with the leader. Otherwise a workload with one connection could reach the leader in cluster A and
// a follower in cluster B.
func (c *comparer) connect(ctx context.Context, s *drystoneServer, workload string) (
	calls []load.Call, _ error,
) {
	if err := s.findLeader(ctx, func(n *node) bool { return s.leads(ctx, n) }); err != nil {
		return nil, err
	}
	item := bytes.Repeat([]byte("x"), int(c.valueBytes))
	requests := []request{{"POST", "/v1/stacks/compare/push", item}}
	if c.pops {
		requests = append(requests, request{"POST", "/v1/stacks/compare/pop", nil})
	}
	_, connections := splitWorkload(workload)
	for i := range connections {
		call, err := s.connectBare(ctx, s.nodes[i%len(s.nodes)], 1, requests...)
		if err != nil {
			return nil, err
		}
		calls = append(calls, call...)
	}
	return calls, nil
}

// measure runs a workload in one piece, not in benchmark turns, and for long enough to span whole
// backups.
func (c *comparer) measure(ctx context.Context, t *trial, s *drystoneServer, name string) error {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	if err := s.awaitApplied(ctx); err != nil {
		return err
	}
	calls, err := c.connect(ctx, s, name)
	if err != nil {
		return err
	}
	spec := t.spec(len(calls))
	spec.For *= longFactor
	return t.keep(name, load.Measure(ctx, calls, spec))
}

// backupPlan compares writes with and without backups, which go to the disk that the nodes use.
func (c *comparer) backupPlan() plan {
	const limit = 2
	p, e := plan{}, experiment{name: "B", nodes: 3, run: c.measureBackups}
	for _, n := range c.connections {
		calm, during := fmt.Sprint("calm/", n), fmt.Sprint("backup/", n)
		e.workloads = append(e.workloads, calm, during)
		p.addLimited(newRow(during, fmt.Sprintf("p99 during backups, %d connections", n),
			p99, "B "+during, "B "+calm), limit)
	}
	p.experiments = []experiment{e}
	return p
}

func (c *comparer) measureBackups(ctx context.Context, t *trial) error {
	const itemBytes = 256
	l := large{t, &drystoneServer{cluster: t.cluster, keyed: c.keyed}}
	if err := l.server.serve(ctx); err != nil {
		return err
	}
	if err := l.fillStack(ctx, c.dataMiB<<20/itemBytes, make([]byte, itemBytes)); err != nil {
		return err
	}
	for i := 0; i < len(t.workloads); i += 2 {
		if err := c.measure(ctx, t, l.server, t.workloads[i]); err != nil {
			return err
		}
		leader := t.nodes[0]
		measured := make(chan error, 1)
		go func() { measured <- c.measure(ctx, t, l.server, t.workloads[i+1]) }()
		var err error
		for err == nil && len(measured) == 0 {
			if out, failure := exec.CommandContext(ctx, t.drystone, "--endpoints", leader.HTTP,
				"backup", filepath.Join(t.dir, "backup")).CombinedOutput(); failure != nil {
				err = fmt.Errorf("backup: %w: %s", failure, out)
			}
		}
		if err := errors.Join(err, <-measured); err != nil {
			return err
		}
	}
	return nil
}
