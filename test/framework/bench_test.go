//go:build unix

package framework

import (
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/ports"
)

// startThree starts three nodes that are connected directly, and returns the index of the leader.
func startThree(b *testing.B, start func(drystone.Options) *drystone.Node) (leader int) {
	free, err := ports.Free(3)
	if err != nil {
		b.Fatal(err)
	}
	var cluster []string
	for _, port := range free {
		cluster = append(cluster, ports.Loopback(port))
	}
	var n *drystone.Node
	for id := range uint64(3) {
		node := start(drystone.Options{ID: id + 1, Dir: b.TempDir(), Cluster: cluster})
		b.Cleanup(func() { node.Close() })
		n = node
	}
	for tick := time.Tick(10 * time.Millisecond); ; <-tick {
		var status struct {
			Leader  int `json:"leader_id"`
			Version int `json:"cluster_version"`
		}
		if n.Read(b.Context(), "status", nil, &status) == nil && status.Leader > 0 && status.Version > 1 {
			return status.Leader - 1
		}
	}
}

// benchmarkWrites makes b.N writes from concurrent callers. It reports the CPU time of all nodes
// and callers for one write, which depends less on other programs than ns/op does.
func benchmarkWrites(b *testing.B, callers int, write func(ctx context.Context, n int) error) {
	cpu := func() float64 {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return float64(u.Utime.Nano() + u.Stime.Nano())
	}
	var next atomic.Int64
	var wg sync.WaitGroup
	b.ReportAllocs()
	b.ResetTimer()
	before := cpu()
	for range callers {
		wg.Go(func() {
			for n := int(next.Add(1)); n <= b.N; n = int(next.Add(1)) {
				if err := write(context.Background(), n); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	b.StopTimer()
	b.ReportMetric((cpu()-before)/float64(b.N), "cpu-ns/op")
}

func BenchmarkPropose(b *testing.B) {
	run := func(name string, callers int, key func(n int) string) {
		b.Run(fmt.Sprintf("%s,callers=%d", name, callers), func(b *testing.B) {
			var logs []*drystone.Log
			leader := startThree(b, func(o drystone.Options) *drystone.Node {
				log, err := drystone.OpenLog(o)
				if err != nil {
					b.Fatal(err)
				}
				go func() {
					for range log.Committed() {
					}
				}()
				logs = append(logs, log)
				return log.Node()
			})
			command := make([]byte, 128)
			benchmarkWrites(b, callers, func(ctx context.Context, n int) error {
				_, err := logs[leader].ProposeOnce(ctx, key(n), command)
				return err
			})
		})
	}
	for _, callers := range []int{1, 64, 256, 1024} {
		run("plain", callers, func(int) string { return "" })
	}
	run("key", 1024, func(n int) string { return "order-" + strconv.Itoa(n) })
}

func BenchmarkServiceWrite(b *testing.B) {
	app := drystone.New[int]("sum")
	add := drystone.Write(app, "add", func(sum *int, _ *drystone.Context, n int) (int, error) {
		*sum += n
		return *sum, nil
	})
	var nodes []*drystone.Node
	leader := startThree(b, func(o drystone.Options) *drystone.Node {
		n, err := app.Start(o)
		if err != nil {
			b.Fatal(err)
		}
		nodes = append(nodes, n)
		return n
	})
	benchmarkWrites(b, 256, func(ctx context.Context, n int) error {
		_, err := add.Call(ctx, nodes[leader], n)
		return err
	})
}

// BenchmarkBatch compares one producer's batches with commands that it packs by hand. An op is a
// command.
func BenchmarkBatch(b *testing.B) {
	const size, commandBytes = 512, 128
	commands := slices.Repeat([][]byte{make([]byte, commandBytes)}, size)
	for name, propose := range map[string]func(*drystone.Log) error{
		"batch": func(log *drystone.Log) error {
			_, err := log.ProposeBatch(context.Background(), "", commands)
			return err
		},
		"packed": func(log *drystone.Log) error {
			_, err := log.Propose(context.Background(), slices.Concat(commands...))
			return err
		},
	} {
		b.Run(name, func(b *testing.B) {
			var logs []*drystone.Log
			leader := startThree(b, func(o drystone.Options) *drystone.Node {
				log, err := openLoop(b, o, func(*drystone.Log, *drystone.Entry) {})
				if err != nil {
					b.Fatal(err)
				}
				logs = append(logs, log)
				return log.Node()
			})
			benchmarkWrites(b, 1, func(_ context.Context, n int) error {
				if n%size != 0 {
					return nil
				}
				return propose(logs[leader])
			})
		})
	}
}

// BenchmarkWriteBesideSnapshot reports the longest write at a node with 500,000 keys, while it
// saves one snapshot for each op. Run it with -benchtime 3x.
func BenchmarkWriteBesideSnapshot(b *testing.B) {
	for _, kind := range []string{"save", "freeze"} {
		b.Run(kind, func(b *testing.B) {
			log, err := drystone.OpenLog(drystone.Options{
				Dir: b.TempDir(), Flags: []string{"--snapshot-entries=1"},
			})
			if err != nil {
				b.Fatal(err)
			}
			defer log.Close()
			if kind == "freeze" {
				log.UseFreeze()
			}
			go applyToKeys(log, 500_000)
			if err := log.Sync(b.Context()); err != nil {
				b.Fatal(err)
			}
			var longest time.Duration
			for b.Loop() {
				for index := log.Node().Status().Applied; log.Node().Status().SnapshotIndex <= index; {
					began := time.Now()
					if _, err := log.Propose(b.Context(), []byte("key")); err != nil {
						b.Fatal(err)
					}
					longest = max(longest, time.Since(began))
				}
			}
			b.ReportMetric(longest.Seconds()*1000, "longest-write-ms")
		})
	}
}

// applyToKeys is the loop of a program whose state is a Go map, which it saves with gob.
func applyToKeys(log *drystone.Log, keys int) {
	values := map[string]string{}
	for i := range keys {
		values["key-"+strconv.Itoa(i)] = "value-" + strconv.Itoa(i)
	}
	for e := range log.Committed() {
		switch {
		case e.Save != nil:
			_ = gob.NewEncoder(e.Save).Encode(values)
		case e.Freeze != nil:
			view := maps.Clone(values)
			e.Freeze(func(w io.Writer) error { return gob.NewEncoder(w).Encode(view) })
		default:
			values[string(e.Command)] = "changed"
		}
	}
}
