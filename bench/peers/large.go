package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/command/bench"
)

// These experiments compare drystone with itself, under a large state or a long load. Each measures
// all its workloads, on one cluster.

const (
	largeCallers = 256
	smallCount   = 1000 // the number of items or stacks in the baseline
)

// pushAndPop alternates a push and a pop, so that the size of the stack stays the same.
var pushAndPop = []request{
	{"POST", "/v1/stacks/stack/push", value}, {"POST", "/v1/stacks/stack/pop", nil},
}

// large is a trial on a cluster of `drystone serve`.
type large struct {
	*trial
	server *drystoneServer
}

// onLarge returns a function for experiment.run, which starts drystone's nodes and then calls run.
func onLarge(run func(large, context.Context) error) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error {
		l := large{t, &drystoneServer{cluster: t.cluster}}
		l.timeout = 15 * time.Minute
		const defaultSnapshotMiB = 64
		flag := fmt.Sprintf("--snapshot-bytes=%dMiB", l.scaled(defaultSnapshotMiB))
		if err := l.server.serve(ctx, flag); err != nil {
			return err
		}
		return run(l, ctx)
	}
}

func (l large) scaled(n int) int { return max(1, int(float64(n)*l.scale)) }

// items measures pushes and pops on a small stack, and on one of ten million items.
func (l large) items(ctx context.Context) error {
	if err := l.fillStack(ctx, smallCount, value); err != nil {
		return err
	}
	if err := l.measureSettled(ctx, "few", 1, pushAndPop...); err != nil {
		return err
	}
	if err := l.fillStack(ctx, l.scaled(10_000_000)-smallCount, value); err != nil {
		return err
	}
	return l.measureSettled(ctx, "many", 1, pushAndPop...)
}

// stacks measures pushes to a randomly chosen stack, first among smallCount stacks and then among a
// million.
func (l large) stacks(ctx context.Context) error {
	push := request{"POST", "/v1/stacks/" + bench.Number + "/push", value}
	for _, step := range []struct {
		workload string
		count    int
	}{{"few", smallCount}, {"many", l.scaled(1_000_000)}} {
		if err := l.fillNames(ctx, "push", "stack", step.count, value); err != nil {
			return err
		}
		if err := l.measureSettled(ctx, step.workload, step.count, push); err != nil {
			return err
		}
	}
	return nil
}

// snapshots measures puts to keys chosen at random from a million. It records the periods in which
// a node saves a snapshot separately from the periods in which no node does.
func (l large) snapshots(ctx context.Context) error {
	const callers, minSnapshots = 64, 2
	keys := l.scaled(1_000_000)
	if err := l.fillNames(ctx, "put", "key", keys, value); err != nil {
		return err
	}
	puts, err := l.startSettled(ctx, callers, keys, request{"PUT", "/v1/kv/" + bench.Number, value})
	if err != nil {
		return err
	}
	defer puts.Stop()
	calm, saving := load.NewMeter(l.pids()), load.NewMeter(l.pids())
	err = l.profile(ctx, l.name, func() (err error) {
		isCalmShort := func() bool { return calm.Sample().Seconds < l.duration.Seconds() }
		for n := 0; err == nil && (n < minSnapshots || isCalmShort()); n++ {
			puts.Record(calm, func() { err = l.await(ctx, "a snapshot", l.isSaving) })
			puts.Record(saving, func() { err = errors.Join(err, l.awaitSaved(ctx)) })
		}
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(l.keep("calm", calm.Sample()), l.keep("saving", saving.Sample()))
}

// catchUp stops a follower, stores 2 GB, and starts the follower again. It measures pushes and pops
// in three periods: while the follower is down, while it catches up, and afterwards.
func (l large) catchUp(ctx context.Context) error {
	item := bytes.Repeat([]byte("x"), 1000)
	leader, follower := l.nodes[0], l.nodes[2]
	if err := l.settle(ctx); err != nil { // so that the follower has joined
		return err
	}
	if err := follower.kill(); err != nil {
		return err
	}
	if err := l.fillStack(ctx, l.scaled(2e9/len(item)), item); err != nil {
		return err
	}
	if err := l.measureSettled(ctx, "down", 1, pushAndPop...); err != nil {
		return err
	}
	err := l.measure(ctx, "during", func() (load.Sample, error) {
		writes, err := l.startSettled(ctx, largeCallers, 1, pushAndPop...)
		if err != nil {
			return load.Sample{}, err
		}
		defer writes.Stop()
		if err := follower.start(); err != nil {
			return load.Sample{}, err
		}
		m := load.NewMeter(l.pids())
		writes.Record(m, func() {
			err = l.await(ctx, "the follower to catch up", func() bool {
				commit := l.server.status(ctx, leader).Commit
				ctxtime.Sleep(ctx, 100*time.Millisecond)
				return commit > 0 && l.server.status(ctx, follower).Applied >= commit
			})
		})
		return m.Sample(), err
	})
	if err != nil {
		return err
	}
	return l.measureSettled(ctx, "after", 1, pushAndPop...)
}

// elections counts the terms that begin during ten minutes of full load. Failed requests do not
// spoil this measurement, since an election may cause them.
func (l large) elections(ctx context.Context) error {
	const callers = 1024
	writes, err := l.startSettled(ctx, callers, 1, pushAndPop...)
	if err != nil {
		return err
	}
	defer writes.Stop()
	term := func() (highest uint64) {
		for _, n := range l.nodes {
			highest = max(highest, l.server.status(ctx, n).Term)
		}
		return highest
	}
	first, m := term(), load.NewMeter(l.pids())
	writes.Record(m, func() { ctxtime.Sleep(ctx, time.Duration(l.scale*float64(10*time.Minute))) })
	sample, last := m.Sample(), term()
	if first == 0 || last == 0 {
		return errors.New("no node reports its term")
	}
	sample.Elections = int(last - first)
	l.samples[l.series("load")] = sample
	return nil
}

// measureSettled measures a workload after the cluster has settled (see settle). It measures for
// longer than usual, because the garbage collector runs rarely on a large heap.
func (l large) measureSettled(
	ctx context.Context, workload string, keys int, requests ...request,
) error {
	const longer = 12
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	running, err := l.startSettled(ctx, largeCallers, keys, requests...)
	if err != nil {
		return err
	}
	defer running.Stop()
	return l.measure(ctx, workload, func() (load.Sample, error) {
		m := load.NewMeter(l.pids())
		running.Record(m, func() { ctxtime.Sleep(ctx, longer*l.duration) })
		return m.Sample(), nil
	})
}

// startSettled waits until the cluster has settled, starts a load, and lets it warm up.
func (l large) startSettled(ctx context.Context, callers, keys int, requests ...request) (
	*load.Load, error,
) {
	if err := l.settle(ctx); err != nil {
		return nil, err
	}
	calls, err := l.server.connectBare(ctx, l.nodes[0], callers, requests...)
	if err != nil {
		return nil, err
	}
	running := load.Start(ctx, calls, keys)
	ctxtime.Sleep(ctx, l.duration)
	return running, nil
}

// settle waits until every running node has applied the log, saved its snapshot, and prepared its
// next segment.
func (l large) settle(ctx context.Context) error {
	commit := l.server.status(ctx, l.nodes[0]).Commit
	if err := l.await(ctx, "the followers", func() bool {
		return !slices.ContainsFunc(l.running(), func(n *node) bool {
			return l.server.status(ctx, n).Applied < commit
		})
	}); err != nil {
		return err
	}
	if err := l.awaitSaved(ctx); err != nil {
		return err
	}
	return l.server.settle(ctx)
}

// isSaving reports whether a node is writing a snapshot file.
func (l large) isSaving() bool {
	return slices.ContainsFunc(l.running(), func(n *node) bool {
		unfinished, _ := fs.Glob(os.DirFS(n.Dir), "snap-*.tmp") // the pattern is valid
		return len(unfinished) > 0
	})
}

func (l large) awaitSaved(ctx context.Context) error {
	return l.await(ctx, "the end of a snapshot", func() bool { return !l.isSaving() })
}

// fillStack pushes count copies of an item.
func (l large) fillStack(ctx context.Context, count int, item []byte) error {
	return l.fill(ctx, count, 500, func(ctx context.Context, c *client.Client, from, to int) error {
		_, err := c.Push(ctx, "stack", slices.Repeat([][]byte{item}, to-from), client.PushOptions{})
		return err
	})
}

// fillNames writes value to count keys or stacks, whose names are numbers. It uses transactions.
// step is the operation of each transaction step, such as "put". object is the JSON field that
// takes the name, such as "key".
func (l large) fillNames(ctx context.Context, step, object string, count int, value []byte) error {
	return l.fill(ctx, count, 128, func(ctx context.Context, c *client.Client, from, to int) error {
		var txn client.Txn
		for n := from; n < to; n++ {
			name := fmt.Sprintf("%0*d", len(bench.Number), n)
			txn.Then = append(txn.Then, client.Fields{"do": step, object: name, "value": string(value)})
		}
		_, err := c.Txn(ctx, txn, client.WriteOptions{})
		return err
	})
}

// fill splits the numbers from 0 to count-1 into ranges, and calls write concurrently for the
// ranges. The parameter each is the maximum size of a range.
func (l large) fill(
	ctx context.Context, count, each int,
	write func(ctx context.Context, c *client.Client, from, to int) error,
) error {
	const callers = 8
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	c, err := l.server.newClient(ctx, l.nodes[0], time.Minute)
	if err != nil {
		return err
	}
	call := func(ctx context.Context, part int) error {
		return write(ctx, c, part*each, min((part+1)*each, count))
	}
	parts := (count + each - 1) / each
	if err := load.Each(ctx, slices.Repeat([]load.Call{call}, callers), parts); err != nil {
		return fmt.Errorf("fill the store: %w", err)
	}
	return nil
}
