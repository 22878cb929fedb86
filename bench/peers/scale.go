package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

// scaleMode fills one node with keys, and another with the items of a stack, and measures what
// these values cost. Ten times as many values should cost about ten times as much, while the cost
// of a write should stay the same.
func scaleMode(o *options) func(context.Context) error {
	o.rounds, o.duration = 1, 5*time.Second
	values := counts{100_000, 1_000_000}
	flag.Var(&values, "values", "comma-separated numbers of values to store")
	size := flag.Uint("size", 100, "size of each value in bytes")
	setUsage("make scale VALUES=COUNT,...", nil)
	return func(ctx context.Context) error {
		// Set GOGC, so that the node allocates no heap ballast (an unused allocation that makes garbage
		// collections rarer). The ballast would be counted as memory of the stored values.
		if err := os.Setenv("GOGC", "100"); err != nil {
			return err
		}
		return run(ctx, o, scalePlan(values, int(*size)), os.Stdout)
	}
}

func scalePlan(values []int, size int) (p plan) {
	memory := metric{" B", true, func(s load.Sample) float64 { return s.Memory }}
	disk := metric{" B", true, func(s load.Sample) float64 { return s.Disk }}
	for _, count := range values {
		for _, kind := range []string{"keys", "items"} {
			name := fmt.Sprint(count, "-", kind)
			add := func(title string, m metric, workload string) {
				p.rows = append(p.rows, newRow(name, title, m, name+" "+workload, ""))
			}
			add("memory, each", memory, "restart")
			add("snapshot, each", disk, "restart")
			add("write, p99", p99, "calm")
			add("write during a snapshot, p99", p99, "saving")
			add("snapshot time", duration, "saving")
			add("restart", duration, "restart")
			p.experiments = append(p.experiments, experiment{
				name, 1, func(ctx context.Context, t *trial) error {
					l := large{t, &drystoneServer{cluster: t.cluster, controlled: true}}
					return l.measureScale(ctx, kind, count, bytes.Repeat([]byte("x"), size))
				}, []string{"calm", "saving", "restart"},
			})
		}
	}
	return p
}

// measureScale measures a node that stores count values. It starts the node three times: with
// snapshots turned off, to fill it and measure writes; with a snapshot due soon, to measure writes
// during that snapshot; and from that snapshot, to measure the restart.
func (l large) measureScale(ctx context.Context, kind string, count int, item []byte) error {
	const never, soon = 1 << 50, 200 // numbers of log entries until the next snapshot
	n := l.nodes[0]
	l.timeout = 15 * time.Minute
	var empty, full float64
	if err := l.restart(ctx, never); err != nil {
		return err
	}
	err := n.call(ctx, "LiveBytes", struct{}{}, &empty)
	if kind == "keys" {
		err = errors.Join(err, l.fillNames(ctx, "put", "key", count, item))
	} else {
		err = errors.Join(err, l.fillStack(ctx, count, item))
	}
	if err != nil {
		return err
	}
	calmUntil := time.Now().Add(l.duration)
	isOver := func() bool { return time.Now().After(calmUntil) }
	if err := l.writeUntil(ctx, "calm", isOver); err != nil {
		return err
	}

	if err := l.restart(ctx, l.server.status(ctx, n).Applied+soon); err != nil {
		return err
	}
	isSaved := func() bool { return l.server.status(ctx, n).SnapshotIndex > 0 }
	if err := l.writeUntil(ctx, "saving", isSaved); err != nil {
		return err
	}

	if err := n.kill(); err != nil {
		return err
	}
	began := time.Now()
	if err := l.restart(ctx, never); err != nil {
		return err
	}
	sample := load.Sample{Seconds: time.Since(began).Seconds()}
	snapshots, _ := fs.Glob(os.DirFS(n.Dir), "snap-*") // the pattern is valid
	for _, name := range snapshots {
		if info, err := os.Stat(filepath.Join(n.Dir, name)); err == nil {
			sample.Disk = max(sample.Disk, float64(info.Size())/float64(count))
		}
	}
	err = n.call(ctx, "LiveBytes", struct{}{}, &full)
	sample.Memory = (full - empty) / float64(count)
	l.samples[l.series("restart")] = sample
	return err
}

// restart starts the only node anew, without a quota, and waits until it has applied its log.
func (l large) restart(ctx context.Context, snapshotEntries uint64) error {
	if err := l.nodes[0].kill(); err != nil {
		return err
	}
	if err := l.server.serve(ctx, "--snapshot-entries", fmt.Sprint(snapshotEntries),
		"--snapshot-bytes=1024GiB", "--trailing-bytes=1", "--max-data-bytes=0"); err != nil {
		return err
	}
	return l.server.awaitUpgraded(ctx)
}

// writeUntil measures a few clients that push and pop, until done returns true. Their writes leave
// the size of the state unchanged.
func (l large) writeUntil(ctx context.Context, workload string, done func() bool) error {
	const callers = 16
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	calls, err := l.server.connectBare(ctx, l.nodes[0], callers, pushAndPop...)
	if err != nil {
		return err
	}
	writes, m := load.Start(ctx, calls, 1), load.NewMeter(l.pids())
	defer writes.Stop()
	for err == nil && m.Sample().PerSecond == 0 && m.Sample().Failures == 0 && ctx.Err() == nil {
		writes.Record(m, func() { err = l.await(ctx, "the end of the workload "+workload, done) })
	}
	return errors.Join(err, l.keep(workload, m.Sample()))
}
