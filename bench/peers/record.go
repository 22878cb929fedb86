package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/drystone-store/drystone/bench/replay/recording"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/store"
)

// recorder runs the load of a job library on a cluster, and writes the resulting Raft log to a file
// for bench/replay.
type recorder struct {
	countedLoad
	nodes int
	dir   string
}

func recordMode(o *options) func(context.Context) error {
	var r recorder
	flag.IntVar(&r.jobs, "jobs", 2000, "number of jobs to record, after half as many to warm up")
	flag.IntVar(&r.backlog, "backlog", 0, "number of jobs that wait in the queue meanwhile")
	flag.IntVar(&r.nodes, "nodes", 3, "number of nodes")
	flag.StringVar(&r.dir, "to", "bench/out", "the directory for the logs")
	declareNPMFlag(o)
	setUsage("make record RECORD='FLAGS'", nil)
	return func(ctx context.Context) error {
		if r.warmUp = r.jobs / 2; r.jobs < 1 || r.backlog < 0 || r.nodes < 1 || flag.NArg() > 0 {
			return errUsage
		}
		if err := os.MkdirAll(r.dir, 0o777); err != nil {
			return err
		}
		if err := r.record(ctx, o, "bullmq", countedLoad.runBullMQ); err != nil {
			return err
		}
		return r.record(ctx, o, "asynq", countedLoad.runAsynq)
	}
}

func (r recorder) record(
	ctx context.Context, o *options, name string,
	runLoad func(countedLoad, context.Context, *cluster, string) error,
) error {
	c, err := newCluster(o, r.nodes)
	if err != nil {
		return err
	}
	defer c.close()
	s := &drystoneServer{cluster: c, resp: true}
	if err := s.serve(ctx, "--trailing-bytes", "16GiB"); err != nil {
		return err
	}
	if err := s.awaitUpgraded(ctx); err != nil {
		return err
	}
	leader := c.nodes[0]
	var ends []uint64
	r.endPhase = func() error {
		ends = append(ends, 0)
		return c.await(ctx, "the leader's status", func() bool {
			ends[len(ends)-1] = s.status(ctx, leader).Applied
			return ends[len(ends)-1] > 0
		})
	}
	if err := errors.Join(runLoad(r.countedLoad, ctx, c, leader.RESP), leader.kill()); err != nil {
		return err
	}
	l, err := readLog(leader.Dir, [3]uint64(ends))
	if err != nil {
		return err
	}
	if l.Jobs = r.jobs; r.backlog > 0 {
		name = fmt.Sprint(name, "-", r.backlog)
	}
	path := filepath.Join(r.dir, name+".log")
	fmt.Fprintf(o.progress, "%s: %d jobs in %d entries\n", path, l.Jobs, len(l.Measured))
	return l.Write(path)
}

// readLog reads the log of a stopped node. ends has the last log index of each of countedLoad's
// three phases. The entries of the first phase are replaced by a snapshot, which loads much faster.
func readLog(path string, ends [3]uint64) (*recording.Log, error) {
	dir, err := disk.Existing(path)
	if err != nil {
		return nil, err
	}
	// Use Salvage, because it also returns the entries that precede a snapshot. A node that starts
	// does not load those entries.
	found, err := wal.Salvage(dir)
	if err != nil {
		return nil, err
	}
	if len(found.Runs) != 1 || found.Runs[0][0].Index != 1 || uint64(len(found.Runs[0])) < ends[2] {
		return nil, errors.New("the node has not kept its whole log; record fewer jobs")
	}
	var entries []recording.Entry
	for _, e := range found.Runs[0] {
		entries = append(entries, recording.Entry{
			Index: uint64(e.Index), Term: uint64(e.Term), Kind: statemachine.EntryKind(e.Kind), Data: e.Data,
		})
	}
	state := statemachine.New(store.New(), statemachine.Options{})
	for _, e := range entries[:ends[0]] {
		if _, err := state.Apply(e.Index, e.Term, e.Kind, e.Data); err != nil {
			return nil, err
		}
	}
	state.Flush()
	var snapshot bytes.Buffer
	_, err = state.Snapshot().WriteTo(&snapshot)
	return &recording.Log{
		Snapshot: snapshot.Bytes(), WarmUp: entries[ends[0]:ends[1]], Measured: entries[ends[1]:ends[2]],
	}, err
}
