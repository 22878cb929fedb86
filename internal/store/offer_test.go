package store_test

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// An entry offers the items that it has pushed, at whichever end, and that are left at its end.
func TestWhatIsPushedIsOffered(t *testing.T) {
	s := statemachine.New(store.New(), statemachine.Options{})
	pop := native.EncodeCommand(nil, native.Pop{Stack: "a", Count: 1})
	if waits := s.Answer(api.WaitQuery, pop); waits[0] != 1 {
		t.Fatal("a pop need not wait for the first item")
	}
	var requests []api.Request
	for _, c := range []native.Command{
		native.CreateStack{Stack: "a"},
		native.Push{Stack: "a", Values: values("1", "2", "3")},
		native.Push{Stack: "b", Values: values("1"), End: keyspace.Bottom},
		native.Push{Stack: "none", Values: values("1"), MustExist: true},
		native.Pop{Stack: "a", Count: 2},
		native.Push{Stack: "deleted", Values: values("1")},
		native.DeleteStack{Stack: "deleted"},
		native.Push{Stack: "reserved", Values: values("1")},
		native.Reserve{Stack: "reserved", LeaseMs: 1000},
		native.Push{Stack: "replaced", Values: values("1")},
		native.DeleteStack{Stack: "replaced"},
		native.PutKey{Key: "replaced"},
	} {
		requests = append(requests, api.Request{Command: native.EncodeCommand(nil, c)})
	}
	entry := api.EncodeEntry(nil, api.Entry{Batches: [][]byte{
		api.EncodeBatch(nil, api.Batch{Node: 1, Boot: 1, Number: 1, Requests: requests}),
	}})
	done, err := s.Apply(1, 1, statemachine.EntryCommand, entry)
	if err != nil {
		t.Fatal(err)
	}
	want := []statemachine.Offer{
		{Name: "a", Count: 1}, {Name: "b", Count: 1}, {Name: "deleted"}, {Name: "reserved"},
		{Name: "replaced", Count: 1}, // a blocked pop must report the wrong type
	}
	if !slices.Equal(done.Offers, want) {
		t.Errorf("offered: %v, not %v", done.Offers, want)
	}
}

// A waiting request enters the log only once its probe has found an item.
func TestProbeIsReadyOnlyWithAnItem(t *testing.T) {
	s := newCurrentStore(t)
	s.request(native.CreateStack{Stack: "empty"})
	s.request(native.Push{Stack: "delayed", Values: values("v"), DelayMs: 1})
	s.request(native.Push{Stack: "filled", Values: values("v")})
	for _, c := range []native.Command{native.Pop{}, native.Reserve{}, native.ReserveMany{}} {
		for _, name := range []string{"missing", "empty", "delayed", "filled"} {
			query, isReady := native.Operations.Of(c).Probe([]string{name})
			if got := isReady(s.Query(&s.ctx, query).Reply); got != (name == "filled") {
				t.Errorf("the probe of a %T on the %s stack is ready: %t", c, name, got)
			}
		}
	}
}
