package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/command/bench"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// kind is what a node is filled with, by requests for a part of the values each.
type kind struct {
	name    string
	each    int // values in one request
	request func(from, to int, value []byte) native.Command
}

var kinds = []kind{
	{"keys", 100, func(from, to int, value []byte) native.Command {
		var t native.Txn
		for i := from; i < to; i++ {
			put := native.PutKey{Key: fmt.Sprintf("key-%08d", i), Value: value}
			t.Then = append(t.Then, native.Step{
				Do: "putKey", Encoded: native.Operations.Encode(nil, put),
			})
		}
		return t
	}},
	{"items", 1000, func(from, to int, value []byte) native.Command {
		p := native.Push{Stack: "stack"}
		for range to - from {
			p.Values = append(p.Values, value)
		}
		return p
	}},
}

// figures are what came of one kind.
type figures struct {
	memory, disk   float64 // bytes for each value
	calm, saving   float64 // p99 of a write in ms, without a snapshot and while one is saved
	saved, restart time.Duration
}

const (
	connections = 16 // that write while the node is measured
	calmFor     = 5 * time.Second
	never       = 1 << 50 // entries or bytes, after which a snapshot is due
)

// measure fills a node and measures it. It starts it three times: without snapshots, then so that
// one is saved while others write, and then from this snapshot.
func measure(ctx context.Context, k kind, count, size int) (f figures, err error) {
	dir, err := os.MkdirTemp("", "drystone-scale-")
	if err != nil {
		return f, err
	}
	defer os.RemoveAll(dir)
	empty := liveBytes()

	s, err := start(ctx, dir, never)
	if err != nil {
		return f, err
	}
	err = fill(ctx, s, k, count, size)
	if err == nil {
		f.calm, err = p99(ctx, s, calmFor)
	}
	status, _ := s.Node().Status(ctx, 0)
	if err = errors.Join(err, s.Close(ctx)); err != nil {
		return f, err
	}

	const soon = 200 // entries
	if s, err = start(ctx, dir, status.Applied+soon); err != nil {
		return f, err
	}
	saved, cancel := context.WithCancel(ctx)
	began := time.Now()
	go func() {
		defer cancel()
		for status, err = s.Node().Status(ctx, 0); err == nil && status.SnapshotIndex == 0; {
			status, err = s.Node().Status(ctx, status.Applied+1)
		}
	}()
	if f.saving, err = p99(saved, s, time.Hour); err == nil {
		f.saved = time.Since(began)
	}
	if err = errors.Join(err, s.Close(ctx)); err != nil {
		return f, err
	}

	began = time.Now()
	if s, err = start(ctx, dir, never); err != nil {
		return f, err
	}
	f.restart = time.Since(began)
	f.memory = float64(liveBytes()-empty) / float64(count)
	f.disk = float64(snapshotBytes(dir)) / float64(count)
	return f, s.Close(ctx)
}

// start starts a node that is a cluster of its own, and waits until it has executed its log, and
// takes writes.
func start(ctx context.Context, dir string, snapshotAfter uint64) (*server.Server, error) {
	s, err := server.Start(server.Config{
		HTTP:        "127.0.0.1:0",
		Application: storeapi.Application, Routes: storehttp.Routes,
		Node: node.Config{
			ID: 1, Dir: dir, PeerListen: "127.0.0.1:0", TrailingBytes: 1,
			SnapshotCount: snapshotAfter, SnapshotBytes: never,
			Machine: func() statemachine.Machine { return store.New() },
		},
	})
	if err != nil {
		return nil, err
	}
	select {
	case <-s.Loaded():
	case <-s.Done():
		return nil, s.Err()
	}
	for {
		status, err := s.Node().Status(ctx, 0)
		if err != nil || status.Role == "leader" && status.ClusterVersion == api.ClusterVersion &&
			status.Applied == status.LastIndex {
			return s, err
		}
		time.Sleep(time.Millisecond)
	}
}

// fill puts the values into the node.
func fill(ctx context.Context, s *server.Server, k kind, count, size int) error {
	value := make([]byte, size)
	next := make(chan int)
	failed := make(chan error, connections)
	var all sync.WaitGroup
	for range connections {
		all.Go(func() {
			for from := range next {
				command := native.EncodeCommand(nil, k.request(from, min(from+k.each, count), value))
				result, _ := s.Node().Do(ctx, api.Request{Kind: api.MachineCommand, Command: command})
				reply, err := execution.DecodeReply(result.Reply)
				if result.Outcome != api.Applied || err != nil || reply.Code != execution.OK {
					failed <- fmt.Errorf("cannot fill the store: error code %q, reply code %d, decoding error %v",
						result.Code, reply.Code, err)
					return
				}
			}
		})
	}
	var err error
	for from := 0; from < count && err == nil; from += k.each {
		select {
		case next <- from:
		case err = <-failed:
		}
	}
	close(next)
	all.Wait()
	return err
}

// p99 writes for a while, or until ctx ends, and returns how long 99 of 100 writes took at most.
func p99(ctx context.Context, s *server.Server, d time.Duration) (ms float64, err error) {
	r, err := bench.Run(ctx, bench.Options{
		Access:      bench.Access{Endpoints: []string{s.Address()}, Timeout: 10 * time.Second},
		Connections: connections, ValueBytes: 100, For: d,
	})
	if err != nil {
		return 0, err
	}
	if r.Push.Count == 0 || len(r.Errors) > 0 {
		return 0, fmt.Errorf("the latency measurement failed: %d writes succeeded; errors: %v",
			r.Push.Count, r.Errors)
	}
	return r.Push.P99, nil
}

// snapshotBytes is how much the snapshots in a data directory take.
func snapshotBytes(dir string) (all int64) {
	names, _ := filepath.Glob(filepath.Join(dir, "snap-*"))
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			all += info.Size()
		}
	}
	return all
}

// liveBytes is the heap in use, after a collection.
func liveBytes() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
