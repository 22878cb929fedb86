package store_test

import (
	"fmt"
	"io"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// batchOf is what an entry of a busy cluster holds.
const batchOf = 1000

// applier applies entries of one batch with batchOf requests.
type applier struct {
	state *statemachine.State
	count int // of the requests so far
}

func newApplier() *applier {
	return &applier{state: statemachine.New(store.New(), statemachine.Options{Node: 1, Boot: 1})}
}

// entry encodes the next entry, whose requests are numbered on from those before.
func (a *applier) entry(request func(i int) api.Request) []byte {
	number := uint64(a.count/batchOf + 1)
	batch := api.Batch{Node: 1, Boot: 1, Number: number, Ack: number - 1}
	for range batchOf {
		batch.Requests = append(batch.Requests, request(a.count))
		a.count++
	}
	batches := [][]byte{api.EncodeBatch(nil, batch)}
	return api.EncodeEntry(nil, api.Entry{Raise: api.ClusterVersion, Batches: batches})
}

func (a *applier) apply(t testing.TB, entry []byte) {
	done, err := a.state.Apply(a.state.Point().Index+1, 1, statemachine.EntryCommand, entry)
	if err != nil || len(done.Skipped) > 0 {
		t.Fatalf("%d requests were skipped, error %v", len(done.Skipped), err)
	}
}

var shortValue = []byte("a value of 25 bytes or so")

// scattered returns one of so many names. All come up in turn, but not in their order.
func scattered(i, names int) string { return fmt.Sprint("name ", uint64(i)*618_033%uint64(names)) }

func pushTo(stacks int) func(int) api.Request {
	return func(i int) api.Request {
		push := native.Push{Stack: scattered(i, stacks), Values: [][]byte{shortValue}}
		return api.Request{Command: native.EncodeCommand(nil, push)}
	}
}

func putTo(keys int) func(int) api.Request {
	return func(i int) api.Request {
		put := native.PutKey{Key: scattered(i, keys), Value: shortValue}
		return api.Request{Command: native.EncodeCommand(nil, put)}
	}
}

func withKey(key func(i int) string) func(int) api.Request {
	return func(i int) api.Request {
		r := pushTo(1)(i)
		r.Identity.Key = key(i)
		return r
	}
}

// workloads are applied after so many requests of the same kind. allocations is the most that one
// request may take on average: the item of a push, and shares of chunks.
var workloads = []struct {
	name        string
	before      int
	allocations float64
	request     func(i int) api.Request
}{
	{"push", 1000, 1.1, pushTo(1)},
	{"push to 1000 stacks", 100_000, 1.1, pushTo(1000)},
	{"push to a million stacks", 1_000_000, 2, pushTo(1_000_000)},
	{"put to 1000 keys", 1000, 0.1, putTo(1000)},
	{"put to a million keys", 1_000_000, 0.1, putTo(1_000_000)},
	{"push and pop", 1000, 0.6, func(i int) api.Request {
		if i%2 == 0 {
			return pushTo(1)(i)
		}
		pop := native.Pop{Stack: scattered(i, 1), Count: 1}
		return api.Request{Command: native.EncodeCommand(nil, pop), MaxReply: api.SmallReply}
	}},
	{"push with a key", 1000, 1.2, withKey(func(i int) string {
		return fmt.Sprint("0123456789abcdef-", i)
	})},
	{"push in a slot", 1000, 1.2, withKey(func(i int) string {
		return fmt.Sprintf("slot:%026d:%d", i%1000, 1<<40+i)
	})},
}

// BenchmarkApply reports the cost of one request.
func BenchmarkApply(b *testing.B) {
	for _, w := range workloads {
		b.Run(w.name, func(b *testing.B) {
			a := newApplier()
			for a.count < w.before {
				a.apply(b, a.entry(w.request))
			}
			var entries [][]byte
			for a.count < w.before+b.N {
				entries = append(entries, a.entry(w.request))
			}
			a.state.Snapshot() // a large state is mostly shared with its last snapshot
			b.ReportAllocs()
			b.ResetTimer()
			for _, entry := range entries {
				a.apply(b, entry)
			}
		})
	}
}

func TestApplyAllocations(t *testing.T) {
	slow.Long(t)
	for _, w := range workloads {
		if w.before > 1000 {
			continue
		}
		a := newApplier()
		var entries [][]byte
		for range 6 {
			entries = append(entries, a.entry(w.request))
		}
		got := testing.AllocsPerRun(len(entries)-1, func() {
			a.apply(t, entries[0])
			entries = entries[1:]
		}) / batchOf
		if got > w.allocations {
			t.Errorf("%s: %.2f allocations for a request, want at most %.2f", w.name, got, w.allocations)
		}
	}
}

func BenchmarkSnapshot(b *testing.B) {
	s := store.New()
	ctx := &statemachine.Context{Settings: api.DefaultSettings()}
	for i := range 1_000_000 {
		s.Apply(ctx, native.EncodeCommand(nil, native.Push{Stack: fmt.Sprint(i % 1000),
			Values: [][]byte{[]byte("a value of 25 bytes or so")}}))
	}
	b.Run("freeze a million items and push one", func(b *testing.B) {
		push := native.EncodeCommand(nil, native.Push{Stack: "1", Values: [][]byte{[]byte("x")}})
		for b.Loop() {
			s.Snapshot()
			s.Apply(ctx, push)
		}
	})
	b.Run("write a million items", func(b *testing.B) {
		for b.Loop() {
			if _, err := s.Snapshot().WriteTo(io.Discard); err != nil {
				b.Fatal(err)
			}
		}
	})
}
