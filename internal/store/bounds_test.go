package store_test

import (
	"bytes"
	"runtime"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// replica applies one batch of node 1 with each entry.
type replica struct {
	*statemachine.State
	machine         *store.Store
	t               *testing.T
	version, serial uint64
}

// newReplica returns a state in which the key "big" has a value of 1 MiB.
func newReplica(t *testing.T, version uint64) *replica {
	m := store.New()
	r := &replica{t: t, version: version, machine: m,
		State: statemachine.New(m, statemachine.Options{Node: 1, Boot: 1})}
	r.do("", native.PutKey{Key: "big", Value: bytes.Repeat([]byte("0123456789abcdef"), 1<<16)})
	return r
}

func (r *replica) do(key string, commands ...native.Command) []api.Result {
	index := r.Point().Index + 1
	b := api.Batch{Node: 1, Boot: 1, Number: index, Ack: index - 1}
	for _, c := range commands {
		r.serial++
		b.Requests = append(b.Requests, api.Request{Kind: api.MachineCommand, Serial: r.serial,
			Identity: api.Identity{Key: key}, Command: native.EncodeCommand(nil, c)})
	}
	entry := api.Entry{Stamp: index, Raise: r.version, Batches: [][]byte{api.EncodeBatch(nil, b)}}
	done, err := r.Apply(index, 1, statemachine.EntryCommand, api.EncodeEntry(nil, entry))
	if err != nil {
		r.t.Fatal(err)
	}
	return done.Batches[0].Results
}

// reads is a transaction that increments a counter and then reads the key "big" so many times.
func reads(times int) native.Txn {
	get := native.Step{Do: "getKey", Encoded: native.EncodeQuery(nil, native.GetKey{Key: "big"})}
	return native.Txn{Then: append([]native.Step{doing(native.IncrKey{Key: "n", By: 1})},
		slices.Repeat([]native.Step{get}, times)...)}
}

func (r *replica) count() string {
	return string(bytes.Join(
		decoded(r.t, r.Query(native.EncodeQuery(nil, native.GetKey{Key: "n"}))).Values, nil))
}

func TestBoundsOfResultsAndValues(t *testing.T) {
	slow.Long(t)
	r := newReplica(t, 4)
	got := decoded(t, r.do("", reads(127))[0].Reply)
	if got.Code != execution.ResultsTooLarge || got.Txn.Failed != 17 || r.count() != "" {
		t.Errorf("code %d, count %q", got.Code, r.count())
	}
	if got = decoded(t,
		r.do("", native.Txn{Then: reads(16).Then[1:]})[0].Reply); got.Code != execution.OK {
		t.Errorf("exactly 16 MiB: code %d", got.Code)
	}
	for n, want := range map[int]execution.Code{10_000: execution.OK,
		10_001: execution.TooManyValues} {
		push := native.Push{Stack: "s", Values: make([][]byte, n)}
		if got = decoded(t, r.do("", push)[0].Reply); got.Code != want {
			t.Errorf("%d values: code %d", n, got.Code)
		}
	}
}

// Past its budget, a batch executes only cheap commands. The others change nothing.
func TestBoundOfABatch(t *testing.T) {
	slow.Long(t)
	r := newReplica(t, 4)
	all := append(slices.Repeat([]native.Command{reads(12)}, 20), native.IncrKey{Key: "n", By: 10})
	for i, result := range r.do("", all...) {
		if refused := i >= 3 && i < 20; refused != (result.Code == api.CodeOverload) {
			t.Errorf("request %d: code %q", i, result.Code)
		}
	}
	if r.do("", reads(12)); r.count() != "14" || r.Point().Op != 6 {
		t.Errorf("count %s at op %d", r.count(), r.Point().Op)
	}
}

// An entry of release 0.2 keeps its effect and the hash that 0.2 computes, in little memory.
func TestBoundlessEntryOfARelease(t *testing.T) {
	slow.Long(t)
	r := newReplica(t, 3)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	reply := r.do("key", reads(127))[0].Reply
	runtime.GC()
	runtime.ReadMemStats(&after)
	if after.HeapAlloc > before.HeapAlloc+8<<20 {
		t.Errorf("the reply takes %d bytes", after.HeapAlloc-before.HeapAlloc)
	}
	if r.Hash() != 0x9c3c42124c3dd34c || r.count() != "1" {
		t.Errorf("hash %#x, count %q", r.Hash(), r.count())
	}
	if code := decoded(t, reply).Code; code != execution.ResultsWithheld {
		t.Errorf("code %d", code)
	}
	var stream bytes.Buffer
	if _, err := r.Snapshot().WriteTo(&stream); err != nil {
		t.Fatal(err)
	}
	other := newReplica(t, 3)
	if err := other.Restore(&stream); err != nil || other.Hash() != r.Hash() {
		t.Errorf("restored with hash %#x: %v", other.Hash(), err)
	}
}

// Each step has the space of a whole reply, so an earlier step never cuts a later one short.
func TestBoundOfResultsCutsNoStep(t *testing.T) {
	s := newCurrentStore(t)
	s.request(native.Push{Stack: "q", Values: valuesOf(9, 1<<20)})
	list := stepOf(native.Items{Stack: "q"})
	r := s.request(native.Txn{Then: []native.Step{list, list}})
	if r.Code != execution.ResultsTooLarge {
		t.Errorf("two results of 9 MiB have the code %d", r.Code)
	}
}
