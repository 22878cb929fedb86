package main

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"runtime"
	"slices"
	"syscall"

	"github.com/drystone-store/drystone/bench/replay/recording"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	ballastBytes   = 32 << 20 // the same heap ballast as a node allocates
	entriesPerTurn = 20
)

// result is the cost of one job. The CPU time includes the garbage collector's.
type result struct {
	Micros, Allocations, Bytes, Steps, Entries float64

	Version uint64 // the cluster version
	// Digest is a hash of the final snapshot, and of the state hash and the step count that applying
	// each entry returned.
	Digest string
}

// applier applies entries as a follower does.
type applier struct {
	state  *statemachine.State
	digest uint64
	steps  int64
}

// observer makes the store collect its changes, as it does for the watchers of a node.
type observer struct{}

func (observer) Changed([]keyspace.Change) {}
func (observer) Restored(uint64)           {}

// replay applies a log to a new store, and returns the cost per job. It calls beginTurn before each
// chunk of entriesPerTurn measured entries.
func replay(l *recording.Log, beginTurn func()) (result, error) {
	defer runtime.KeepAlive(make([]byte, ballastBytes))
	s := store.New()
	s.Observe(observer{})
	a := &applier{state: statemachine.New(s, statemachine.Options{})}
	if err := a.state.Restore(bytes.NewReader(l.Snapshot)); err != nil {
		return result{}, err
	}
	runtime.GC()
	if err := a.apply(l.WarmUp); err != nil {
		return result{}, err
	}
	r, err := a.measure(l, beginTurn)
	if err != nil {
		return r, err
	}
	snapshot := crc32.NewIEEE()
	_, err = s.Snapshot().WriteTo(snapshot)
	r.Digest = fmt.Sprintf("%016x-%08x", a.digest, snapshot.Sum32())
	return r, err
}

func (a *applier) measure(l *recording.Log, beginTurn func()) (result, error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began, steps := cpuMicros(), a.steps
	for entries := range slices.Chunk(l.Measured, entriesPerTurn) {
		beginTurn()
		if err := a.apply(entries); err != nil {
			return result{}, err
		}
	}
	took, jobs := cpuMicros()-began, float64(l.Jobs)
	runtime.ReadMemStats(&after)
	runtime.MemProfileRate = 0
	return result{
		Micros: took / jobs, Allocations: float64(after.Mallocs-before.Mallocs) / jobs,
		Bytes: float64(after.TotalAlloc-before.TotalAlloc) / jobs, Steps: float64(a.steps-steps) / jobs,
		Entries: float64(len(l.Measured)) / jobs, Version: a.state.Point().Version,
	}, nil
}

func (a *applier) apply(entries []recording.Entry) error {
	for _, e := range entries {
		done, err := a.state.Apply(e.Index, e.Term, e.Kind, e.Data)
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		a.state.Flush()
		a.digest = statemachine.Mix(statemachine.Mix(a.digest, done.Hash), uint64(done.Steps))
		a.steps += done.Steps
	}
	return nil
}

func cpuMicros() float64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1000
}
