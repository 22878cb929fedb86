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
	ctx := &statemachine.Context{Settings: api.DefaultSettings()}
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
				ctx.Op++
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
