package statemachine_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A try that must wait does nothing and is not stored: the same request is executed later, and is
// known from then on, tried or not.
func TestATryThatMustWaitIsNothing(t *testing.T) {
	r := newReplica(t)
	r.do(1, command("first"))
	op := r.Point().Op
	try := keyed("k", "b")
	try.Try = true
	wantResult(t, r.do(2, try), api.NotApplied, api.CodeMustWait, "")
	if r.Point().Op != op || r.StoredRequests() != 0 {
		t.Fatalf("op went from %d to %d, and %d replies are stored",
			op, r.Point().Op, r.StoredRequests())
	}
	if waits := r.Answer(api.WaitQuery, []byte("b")); !slices.Equal(waits, []byte{1}) {
		t.Fatalf("asked whether it must wait: %d", waits)
	}
	r.do(3, command("second"))
	r.do(4, command("third"))
	if waits := r.Answer(api.WaitQuery, []byte("b")); !slices.Equal(waits, []byte{0}) {
		t.Fatalf("asked whether it must wait: %d", waits)
	}
	first := r.do(5, try)
	wantResult(t, first, api.Applied, "", "5/4@5 b")
	for _, again := range []api.Request{try, keyed("k", "b")} { // the journal would make it wait
		got := r.do(6, again)
		wantResult(t, got, api.Applied, "", string(first.Reply))
		if !got.Replayed {
			t.Fatal("a repeat was executed")
		}
	}
}

func TestWhoWaitsIsToldOfOffers(t *testing.T) {
	s := statemachine.New(&journal{}, statemachine.Options{})
	s.Answer(api.WaitQuery, nil)
	batch := api.EncodeBatch(nil, api.Batch{Node: 1, Boot: 1, Number: 1,
		Requests: []api.Request{keyed("k", "two"), keyed("k", "two"), command("one"), {Try: true}}})
	entry := api.EncodeEntry(nil, api.Entry{Batches: [][]byte{batch, batch}})
	done, err := s.Apply(1, 1, statemachine.EntryCommand, entry)
	if err != nil {
		t.Fatal(err)
	}
	want := []statemachine.Offer{{Name: "two", Count: 3}, {Name: "one", Count: 3}, {}}
	if !slices.Equal(done.Offers, want) {
		t.Fatalf("what was executed once offers %v, not %v", done.Offers, want)
	}
	if done, err = s.Apply(2, 1, statemachine.EntryNoop, nil); err != nil || len(done.Offers) > 0 {
		t.Fatalf("the next entry offers %v; %v", done.Offers, err)
	}
	var snapshot bytes.Buffer
	if _, err := s.Snapshot().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := s.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	batch = api.EncodeBatch(nil, api.Batch{Node: 1, Boot: 1, Number: 2,
		Requests: []api.Request{command("x")}})
	entry = api.EncodeEntry(nil, api.Entry{Batches: [][]byte{batch}})
	done, err = s.Apply(3, 1, statemachine.EntryCommand, entry)
	if err != nil || len(done.Offers) != 1 {
		t.Fatalf("an entry after a snapshot offers %v; %v", done.Offers, err)
	}
}

// Whoever numbers its requests may begin anywhere, and acknowledge all before: that takes no time.
func TestAnAcknowledgementMayJump(t *testing.T) {
	s := statemachine.New(&journal{}, statemachine.Options{})
	s.Answer(api.WaitQuery, nil)
	far := api.Request{
		Identity: api.Identity{Session: 1, Seq: 1 << 24, Ack: 1<<24 - 1}, Command: []byte("x"),
	}
	batch := api.EncodeBatch(nil, api.Batch{Node: 1, Boot: 1, Number: 1,
		Requests: []api.Request{{Kind: api.OpenSession}, far}})
	done, err := s.Apply(1, 1, statemachine.EntryCommand, api.EncodeEntry(nil, api.Entry{
		Batches: [][]byte{batch},
	}))
	if err != nil {
		t.Fatal(err)
	}
	if len(done.Resolved) != 1 {
		t.Errorf("whoever waits is told of one request: %v", done.Resolved)
	}
}
