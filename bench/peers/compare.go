package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/command/bench"
)

// comparer compares two binaries. Each round starts three nodes of A, of B, and of A again, called
// A'. A' differs from A only by chance, so a difference of B counts only if it is larger.
type comparer struct {
	a           string // B is the binary of the options
	secure      bool   // B runs with --certs
	connections counts
	load        bench.Options
	dataMiB     int // for backups
}

func compareMode(o *options) func(context.Context) error {
	o.duration, o.warmUp = 4*time.Second, time.Second
	c := &comparer{connections: counts{1, 64, 256}}
	flag.Var(&c.connections, "connections", "comma-separated numbers of connections to measure")
	flag.IntVar(&c.load.ValueBytes, "size", load.ValueBytes, "size of each value in bytes")
	flag.BoolVar(&c.load.Keyed, "keyed", false, "give each request an idempotency key")
	pops := flag.Bool("pops", false, "pop a value after each push")
	flag.BoolVar(&c.secure, "tls", false, "run B with TLS and tokens, to measure their cost")
	backup := flag.Bool("backup", false, "measure how backups slow down the writes of B; needs no A")
	flag.IntVar(&c.dataMiB, "data", 100, "with -backup: MiB of data in the cluster")
	setUsage("make compare A=BINARY COMPARE='FLAGS'\n"+
		"Compares the speed of ./drystone, called B, with that of A.", nil)
	return func(ctx context.Context) error {
		if *pops {
			c.load.Mix = bench.Mix{bench.Push: 1, bench.Pop: 1}
		}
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
		for _, r := range []row{{title: "pushes", metric: throughput}, {title: "CPU", metric: cpu}} {
			for _, side := range []string{"B", "A'"} {
				p.rows = append(p.rows, newRow(workload, r.title+", "+side+"/A", r.metric, noTarget,
					side+" "+workload, "A "+workload))
			}
		}
	}
	p.experiments = []experiment{
		{"A", 3, c.side(c.a, false), workloads},
		{"B", 3, c.side("", c.secure), workloads},
		{"A'", 3, c.side(c.a, false), workloads},
	}
	return p
}

func (c *comparer) side(binary string, secure bool) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) (err error) {
		s := &drystoneServer{cluster: t.cluster, binary: binary}
		if secure {
			err = s.serveSecurely(ctx)
		} else {
			err = s.serve(ctx)
		}
		for i := 0; i < len(t.workloads) && err == nil; i++ {
			err = c.measure(ctx, t, s, t.workloads[i])
		}
		return err
	}
}

// measure runs the load of `drystone bench`, whose connections take the nodes in turn. The leader
// comes first, or a single connection would reach it in one round and a follower in another.
func (c *comparer) measure(ctx context.Context, t *trial, s *drystoneServer, name string) error {
	if err := s.awaitApplied(ctx); err != nil {
		return err
	}
	o := c.load
	_, o.Connections = splitWorkload(name)
	o.Token, o.TLS, o.Timeout = s.credentials.Token, s.credentials.TLS, 10*time.Second
	for _, n := range t.nodes {
		o.Endpoints = append(o.Endpoints, n.HTTP)
	}
	if o.For = t.warmUp; o.For > 0 {
		if _, err := bench.Run(ctx, o); err != nil {
			return err
		}
	}
	o.For = t.duration
	before := load.CPUTime(t.pids()...)
	r, err := bench.Run(ctx, o)
	if err != nil {
		return err
	}
	if len(r.Errors) > 0 {
		return fmt.Errorf("%s: operations failed: %v", name, r.Errors)
	}
	used := load.CPUTime(t.pids()...) - before
	return t.keep(name, load.Sample{
		Seconds: r.Seconds, PerSecond: r.Push.PerSecond, P50: r.Push.P50, P99: r.Push.P99,
		CPU: float64(used.Microseconds()) / float64(r.Push.Count),
	})
}

// backupPlan compares writes with and without backups, which go to the disk that the nodes use.
func (c *comparer) backupPlan() plan {
	const limit = 2
	p, e := plan{strict: true}, experiment{name: "B", nodes: 3, run: c.measureBackups}
	for _, n := range c.connections {
		calm, during := fmt.Sprint("calm/", n), fmt.Sprint("backup/", n)
		e.workloads = append(e.workloads, calm, during)
		p.rows = append(p.rows, newRow(during, fmt.Sprintf("p99 during backups, %d connections", n),
			p99, limit, "B "+during, "B "+calm))
	}
	p.experiments = []experiment{e}
	return p
}

func (c *comparer) measureBackups(ctx context.Context, t *trial) error {
	const itemBytes = 256
	l := large{t, &drystoneServer{cluster: t.cluster}}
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
		measured := make(chan error, 1)
		go func() { measured <- c.measure(ctx, t, l.server, t.workloads[i+1]) }()
		var err error
		for err == nil && len(measured) == 0 {
			if out, failure := exec.CommandContext(ctx, t.drystone, "--endpoints", t.nodes[0].HTTP,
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
