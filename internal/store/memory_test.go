package store_test

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// liveBytes is the heap in use, after a collection.
func liveBytes() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// measured is how many values there are in BenchmarkMemory.
const measured = 200_000

// BenchmarkMemory reports what a value takes in memory and in a snapshot, itself included: that
// of a key, reserved, or on a stack, by how many share one. docs/operate/sizing.md has its figures.
func BenchmarkMemory(b *testing.B) {
	for _, size := range []int{10, 100, 1000} {
		value := bytes.Repeat([]byte("x"), size)
		b.Run(fmt.Sprintf("%d bytes, keys", size), func(b *testing.B) {
			benchmarkMemory(b, value, func(i int) native.Command {
				return native.PutKey{Key: fmt.Sprintf("key-%08d", i), Value: value}
			})
		})
		b.Run(fmt.Sprintf("%d bytes, reserved", size), func(b *testing.B) {
			push := native.Push{Stack: "stack-000000", Values: [][]byte{value}}
			reserve := native.Reserve{Stack: push.Stack, LeaseMs: 30_000}
			benchmarkMemory(b, value, func(int) native.Command { return push },
				func(int) native.Command { return reserve })
		})
		for _, each := range []int{1, 10, 100, measured} {
			b.Run(fmt.Sprintf("%d bytes, %d a stack", size, each), func(b *testing.B) {
				benchmarkMemory(b, value, func(i int) native.Command {
					return native.Push{Stack: fmt.Sprintf("stack-%06d", i/each), Values: [][]byte{value}}
				})
			})
		}
	}
}

// benchmarkMemory does one command for each value, and then the next. The store has as many last
// changes of keys as it keeps by then: how much they take does not depend on what it holds.
func benchmarkMemory(b *testing.B, value []byte, commands ...func(i int) native.Command) {
	ctx := &statemachine.Context{Version: api.ClusterVersion, Settings: api.DefaultSettings()}
	var live, written float64
	for range b.N {
		s := store.New()
		change := native.EncodeCommand(nil, native.PutKey{Key: "a-key-before", Value: value})
		for range measured {
			ctx.Op++
			s.Apply(ctx, change)
		}
		before := liveBytes()
		for _, command := range commands {
			for i := range measured {
				ctx.Op, ctx.LogTime = ctx.Op+1, uint64(i/10)
				s.Apply(ctx, native.EncodeCommand(nil, command(i)))
			}
		}
		live = float64(liveBytes()-before) / float64(measured)
		n, err := s.Snapshot().WriteTo(io.Discard)
		if err != nil {
			b.Fatal(err)
		}
		written = float64(n) / float64(measured)
		runtime.KeepAlive(s)
	}
	b.ReportMetric(live, "memory-B/value")
	b.ReportMetric(written, "snapshot-B/value")
}

// TestSmallStackMemory also covers stacks that have had more items.
func TestSmallStackMemory(t *testing.T) {
	slow.Long(t)
	const stacks = 50_000
	s, value := newRedisStore(t), []byte("0123456789")
	before := liveBytes()
	for i := range 2 * stacks {
		name := fmt.Sprintf("stack-%06d", i%stacks)
		if s.do(native.Push{Stack: name, Values: [][]byte{value}}); i >= stacks {
			s.do(native.Pop{Stack: name, Count: 1})
		}
	}
	live := (int64(liveBytes()) - int64(before)) / stacks
	if live > 188 || s.BytesAt(5) != 182*stacks || s.BytesAt(4) != 310*stacks {
		t.Errorf("a stack takes %d bytes, and counts %d, or %d at cluster version 4", live,
			s.BytesAt(5)/stacks, s.BytesAt(4)/stacks)
	}
}

// heapProbe records the live heap when so many bytes have been written.
type heapProbe struct {
	after int
	live  uint64
}

func (p *heapProbe) Write(b []byte) (int, error) {
	if p.after -= len(b); p.after <= 0 && p.live == 0 {
		p.live = liveBytes()
	}
	return len(b), nil
}

func TestSnapshotOnceFreesWrittenRows(t *testing.T) {
	const keys, valueBytes = 20_000, 400
	s := newRedisStore(t)
	for i := range keys {
		s.do(native.PutKey{Key: fmt.Sprint(i), Value: make([]byte, valueBytes)})
	}
	frozen := s.Traits().SnapshotOnce()
	s.Discard()
	before, probe := liveBytes(), heapProbe{after: keys * valueBytes * 3 / 4}
	if _, err := frozen.WriteTo(&probe); err != nil || probe.live > before-keys*valueBytes/2 {
		t.Errorf("after three quarters, the heap has gone from %d to %d: %v", before, probe.live, err)
	}
	runtime.KeepAlive(frozen)
}
