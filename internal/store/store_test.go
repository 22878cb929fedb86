package store_test

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/store"
)

var testContext = &statemachine.Context{Settings: api.Settings{MaxValueBytes: 8}}

// apply executes a command and returns a reply that lasts.
func apply(t testing.TB, s *store.Store, c store.Command) store.Reply {
	t.Helper()
	return decoded(t, s.Apply(testContext, store.EncodeCommand(nil, c)))
}

func query(t testing.TB, s *store.Store, q store.Query) store.Reply {
	t.Helper()
	return decoded(t, s.Query(testContext, store.EncodeQuery(nil, q)))
}

func decoded(t testing.TB, encoded []byte) store.Reply {
	t.Helper()
	r, err := store.DecodeReply(bytes.Clone(encoded))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func values(texts ...string) [][]byte {
	var v [][]byte
	for _, text := range texts {
		v = append(v, []byte(text))
	}
	return v
}

// TestKeys is the table of what each operation on keys and decisions answers, in order, on one
// store.
func TestKeys(t *testing.T) {
	s, ctx := store.New(), *testContext
	put := func(value string, m operation.Match) store.PutKey {
		return store.PutKey{Key: "k", Value: []byte(value), Match: m}
	}
	for i, step := range []struct {
		do   any
		want store.Reply
	}{
		{store.GetKey{Key: "k"}, store.Reply{Code: store.NoSuchKey}},
		{store.DeleteKey{Key: "k"}, store.Reply{Code: store.NoSuchKey}},
		{store.DeleteKey{Key: "k", Match: operation.Present}, store.Reply{Code: store.NoSuchKey}},
		{put("a", operation.Present), store.Reply{Code: store.RevisionMismatch}},
		{put("a", operation.MatchRevision(1)), store.Reply{Code: store.RevisionMismatch}},
		{put("a", operation.Missing), store.Reply{Created: true, Revision: 6}},
		{put("b", operation.Missing), store.Reply{Code: store.RevisionMismatch}},
		{put("b", operation.MatchRevision(6)), store.Reply{Revision: 8}},
		{put("c", operation.MatchRevision(6)), store.Reply{Code: store.RevisionMismatch}},
		{put("123456789", operation.Anything), store.Reply{Code: store.TooLarge}},
		{store.GetKey{Key: "k"}, store.Reply{Revision: 8, Values: values("b")}},
		{store.IncrKey{Key: "k", By: 1}, store.Reply{Code: store.NotANumber}},
		{put("", operation.Anything), store.Reply{Revision: 13}},
		{store.GetKey{Key: "k"}, store.Reply{Revision: 13, Values: values("")}},
		{store.ListKeys{}, store.Reply{Keys: []store.KeyInfo{{Key: "k", Revision: 13}}}},
		{store.DeleteKey{Key: "k", Match: operation.MatchRevision(8)},
			store.Reply{Code: store.RevisionMismatch}},
		{store.DeleteKey{Key: "k", Match: operation.MatchRevision(13)}, store.Reply{}},

		{store.IncrKey{Key: "n", By: 5}, store.Reply{Revision: 18, Values: values("5")}},
		{store.IncrKey{Key: "n", By: -7}, store.Reply{Revision: 19, Values: values("-2")}},
		{store.IncrKey{Key: "n", By: math.MinInt64}, store.Reply{Code: store.Overflow}},
		{store.IncrKey{Key: "n", By: math.MaxInt64}, store.Reply{Revision: 21,
			Values: values("9223372036854775805")}},
		{store.IncrKey{Key: "n", By: 3}, store.Reply{Code: store.Overflow}},

		{store.GetDecision{Name: "d"}, store.Reply{Code: store.Undecided}},
		{store.Decide{Name: "d", Value: []byte("dawn")},
			store.Reply{Created: true, Index: 9, Values: values("dawn")}},
		{store.Decide{Name: "d", Value: []byte("noon")}, store.Reply{Index: 9, Values: values("dawn")}},
		{store.GetDecision{Name: "d"}, store.Reply{Index: 9, Values: values("dawn")}},

		{store.CreateStack{Stack: "s"}, store.Reply{Created: true}},
		{store.PutKey{Key: "s"}, store.Reply{Code: store.WrongType}},
		{store.GetKey{Key: "d"}, store.Reply{Code: store.WrongType}},
		{store.DeleteKey{Key: "s"}, store.Reply{Code: store.WrongType}},
		{store.IncrKey{Key: "d"}, store.Reply{Code: store.WrongType}},
		{store.Decide{Name: "n"}, store.Reply{Code: store.WrongType}},
		{store.GetDecision{Name: "s"}, store.Reply{Code: store.WrongType}},
		{store.CreateStack{Stack: "n"}, store.Reply{Code: store.WrongType}},
		{store.Push{Stack: "n", Values: values("1")}, store.Reply{Code: store.WrongType}},
		{store.Pop{Stack: "d", Count: 1}, store.Reply{Code: store.WrongType}},
		{store.GetStack{Stack: "n"}, store.Reply{Code: store.WrongType}},
		{store.DeleteStack{Stack: "d"}, store.Reply{Code: store.WrongType}},
		{store.PutKey{Key: ""}, store.Reply{Code: store.BadRequest}},
		{store.Decide{Name: ""}, store.Reply{Code: store.BadRequest}},
	} {
		ctx.Op, ctx.Index = uint64(i+1), 9
		var got store.Reply
		switch do := step.do.(type) {
		case store.Command:
			got = decoded(t, s.Apply(&ctx, store.EncodeCommand(nil, do)))
			step.want.Kind = got.Kind
		case store.Query:
			got = query(t, s, do)
		}
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Fatalf("step %d: %+v (-want +got):\n%s", i, step.do, diff)
		}
	}
}

// A key is deleted when its time is over, which a put begins anew.
func TestKeysExpire(t *testing.T) {
	s, ctx := store.New(), *testContext
	for i, step := range []struct {
		do   store.Command
		at   uint64 // log time
		due  uint64 // afterwards
		left string // the keys
	}{
		{store.PutKey{Key: "a", TTL: 100}, 7, 107, "a"},
		{store.PutKey{Key: "b", TTL: 50}, 8, 58, "ab"},
		{store.PutKey{Key: "c", Value: []byte("1"), TTL: 50}, 8, 58, "abc"},
		{store.PutKey{Key: "a"}, 9, 58, "abc"},
		{store.IncrKey{Key: "c", By: 1}, 57, 58, "abc"},
		{store.PutKey{Key: "d", TTL: 1}, 58, 59, "ad"},
		{store.DeleteKey{Key: "d"}, 58, 0, "a"},
		{store.PutKey{Key: "e", TTL: 1 << 63}, 60, 60 + 1<<62, "ae"},
	} {
		ctx.LogTime = step.at
		s.Expire(&ctx)
		ctx.Op++
		s.Apply(&ctx, store.EncodeCommand(nil, step.do))
		left := ""
		for _, k := range query(t, s, store.ListKeys{}).Keys {
			left += k.Key
		}
		if left != step.left || s.Due() != step.due {
			t.Errorf("step %d: there are %s, and %d is due", i, left, s.Due())
		}
	}
	if ctx.Op != 10 {
		t.Errorf("two keys that expired took %d ops", ctx.Op-8)
	}
}

func doing(o store.Command) store.Step {
	encoded := store.EncodeCommand(nil, o)
	return store.Step{Do: store.Operations.Write(encoded).Name, Encoded: encoded}
}

// A transaction that cannot do one step leaves all as it was: also a stack, where it began to
// change it, and what waits for log time.
func TestATransactionIsDoneWholeOrNot(t *testing.T) {
	s := store.New()
	apply(t, s, store.Push{Stack: "a", Values: values("1", "2")})
	apply(t, s, store.PutKey{Key: "k", Value: []byte("x"), TTL: 5})
	hash, size, due := s.Hash(), s.Bytes(), s.Due()
	steps := []store.Step{
		doing(store.Pop{Stack: "a", Count: 1}), doing(store.Push{Stack: "b", Values: values("3")}),
		doing(store.DeleteKey{Key: "k"}), doing(store.Decide{Name: "d"}),
		doing(store.IncrKey{Key: "b"}),
	}
	r := apply(t, s, store.Txn{Then: steps})
	want := store.Reply{Kind: store.KindTxn, Code: store.WrongType,
		Txn: &store.TxnReply{Held: true, Failed: 5}}
	if diff := cmp.Diff(want, r); diff != "" {
		t.Error(diff)
	}
	if s.Hash() != hash || s.Bytes() != size || s.Due() != due {
		t.Error("a part of it was done")
	}
	isEmpty := []store.Condition{{Of: store.Stack, Name: "a", Is: store.HasSize}}
	r = apply(t, s, store.Txn{If: isEmpty, Then: steps, Else: steps[:4]})
	if r.Code != store.OK || r.Txn.Held || len(r.Txn.Steps) != 4 || s.Due() != 0 {
		t.Errorf("%+v, and %d is due", r, s.Due())
	}
	if popped := decoded(t, r.Txn.Steps[0].Reply); string(popped.Values[0]) != "2" {
		t.Errorf("it popped %q", popped.Values)
	}
	for name, c := range map[string]store.Txn{
		"a transaction in one": {Then: []store.Step{doing(store.Txn{})}},
		"a stack's revision": {If: []store.Condition{
			{Of: store.Stack, Name: "a", Is: store.HasRevision},
		}},
		"too many steps":      {Then: make([]store.Step, store.MaxSteps+1)},
		"a step of two minds": {Then: []store.Step{{Do: "push", Encoded: steps[0].Encoded}}},
	} {
		if r := apply(t, s, c); r.Code != store.BadRequest {
			t.Errorf("%s is answered %+v", name, r)
		}
	}
	later := store.EncodeCommand(nil, store.Txn{Else: []store.Step{{Do: "fly"}}})
	if s.Understands(later) || !s.Understands(store.EncodeCommand(nil, store.Txn{Then: steps})) {
		t.Error("what a transaction does decides whether this version has it")
	}
}

// TestCommands is the table of what each command answers, in order, on one store.
func TestCommands(t *testing.T) {
	s, long := store.New(), strings.Repeat("n", store.MaxNameBytes)
	for i, step := range []struct {
		do   any
		want store.Reply
	}{
		{store.Pop{Stack: "a", Count: 1}, store.Reply{Code: store.NoSuchStack}},
		{store.DeleteStack{Stack: "a"}, store.Reply{Code: store.NoSuchStack}},
		{store.GetStack{Stack: "a"}, store.Reply{Code: store.NoSuchStack}},
		{store.Items{Stack: "a", Limit: 1}, store.Reply{Code: store.NoSuchStack}},
		{store.Push{Stack: "a", Values: values("1"), MustExist: true},
			store.Reply{Code: store.NoSuchStack}},
		{store.ListStacks{}, store.Reply{}},

		{store.CreateStack{Stack: "a"}, store.Reply{Created: true}},
		{store.Pop{Stack: "a", Count: 1}, store.Reply{}},
		{store.GetStack{Stack: "a", WithTop: true}, store.Reply{}},
		{store.Push{Stack: "a", Values: values("1", "2", "3"), MustExist: true},
			store.Reply{Size: 3}},
		{store.CreateStack{Stack: "a"}, store.Reply{Size: 3}},
		{store.GetStack{Stack: "a"}, store.Reply{Size: 3}},
		{store.GetStack{Stack: "a", WithTop: true}, store.Reply{Size: 3, Values: values("3")}},
		{store.Push{Stack: "a", Values: values("y", "z"), End: store.Bottom},
			store.Reply{Size: 5}},
		{store.Items{Stack: "a", Limit: 9},
			store.Reply{Size: 5, Values: values("3", "2", "1", "y", "z")}},
		{store.Items{Stack: "a", Offset: 1, Limit: 2},
			store.Reply{Size: 5, Values: values("2", "1")}},
		{store.Items{Stack: "a", Offset: 5, Limit: 2}, store.Reply{Size: 5}},
		{store.Items{Stack: "a", Offset: 1 << 63, Limit: 2}, store.Reply{Size: 5}},
		{store.Pop{Stack: "a", Count: 2}, store.Reply{Size: 3, Values: values("3", "2")}},
		{store.Pop{Stack: "a", Count: 1, End: store.Bottom},
			store.Reply{Size: 2, Values: values("z")}},
		{store.Pop{Stack: "a", Count: 1 << 63}, store.Reply{Values: values("1", "y")}},

		{store.Push{Stack: "b", Values: values("12345678")},
			store.Reply{Created: true, Size: 1}},
		{store.Push{Stack: "b", Values: values("1", "123456789", "2")},
			store.Reply{Code: store.TooLarge}},
		{store.Push{Stack: "c", Values: values("123456789")},
			store.Reply{Code: store.TooLarge}},
		{store.Push{Stack: "c"}, store.Reply{Created: true}},
		{store.Push{Stack: "b", Values: values("")}, store.Reply{Size: 2}},
		{store.GetStack{Stack: "b", WithTop: true}, store.Reply{Size: 2, Values: values("")}},
		{store.ListStacks{}, store.Reply{Stacks: []store.StackInfo{
			{Name: "a"}, {Name: "b", Size: 2}, {Name: "c"}}}},
		{store.DeleteStack{Stack: "b"}, store.Reply{}},
		{store.GetStack{Stack: "b"}, store.Reply{Code: store.NoSuchStack}},

		{store.CreateStack{Stack: ""}, store.Reply{Code: store.BadRequest}},
		{store.CreateStack{Stack: long}, store.Reply{Created: true}},
		{store.CreateStack{Stack: long + "n"}, store.Reply{Code: store.BadRequest}},
		{store.DeleteStack{Stack: ""}, store.Reply{Code: store.BadRequest}},
		{store.Push{Stack: "", Values: values("x")}, store.Reply{Code: store.BadRequest}},
		{store.Push{Stack: "a", Values: values("x"), End: 2},
			store.Reply{Code: store.BadRequest}},
		{store.Pop{Stack: "a"}, store.Reply{Code: store.BadRequest}},
		{store.Pop{Stack: "a", Count: 1, End: 2}, store.Reply{Code: store.BadRequest}},
		{store.GetStack{Stack: ""}, store.Reply{Code: store.BadRequest}},
		{store.Items{Stack: ""}, store.Reply{Code: store.BadRequest}},
	} {
		var got store.Reply
		switch do := step.do.(type) {
		case store.Command:
			got = apply(t, s, do)
			step.want.Kind = store.Kind(store.EncodeCommand(nil, do)[0])
		case store.Query:
			hash := s.Hash()
			if got = query(t, s, do); s.Hash() != hash {
				t.Fatalf("step %d: a query changed the store", i)
			}
		}
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Fatalf("step %d: %+v (-want +got):\n%s", i, step.do, diff)
		}
	}
}

func TestWhatCannotBeDecodedIsABadRequest(t *testing.T) {
	s := store.New()
	apply(t, s, store.Push{Stack: "a", Values: values("1")})
	hash := s.Hash()
	cmd := store.EncodeCommand(nil, store.Push{Stack: "a", Values: values("2")})
	for cut := range cmd {
		if r := decoded(t, s.Apply(testContext, cmd[:cut])); r.Code != store.BadRequest {
			t.Fatalf("cut to %d bytes it is answered %d", cut, r.Code)
		}
	}
	if r := decoded(t, s.Query(testContext, []byte{99})); r.Code != store.BadRequest {
		t.Fatalf("the query is answered %d", r.Code)
	}
	if s.Hash() != hash {
		t.Fatal("it changed the store")
	}
	if !s.Understands(cmd) || !s.Understands(nil) || s.Understands([]byte{99}) {
		t.Fatal("a command is taken for what it is not")
	}
}

func TestListsArePagedByName(t *testing.T) {
	s := store.New()
	for i := range 100 {
		apply(t, s, store.CreateStack{Stack: fmt.Sprintf("b%02d", i)})
	}
	for _, name := range []string{"a", "b", "c", "bz"} {
		apply(t, s, store.CreateStack{Stack: name})
	}
	names := func(q store.ListStacks) (names []string) {
		for pages := 0; ; pages++ {
			r := query(t, s, q)
			for _, info := range r.Stacks {
				names = append(names, info.Name)
			}
			if r.Next == "" {
				return names
			}
			if q.After = r.Next; pages > 200 || r.Next != names[len(names)-1] {
				t.Fatalf("the list goes on after %q", r.Next)
			}
		}
	}
	whole := names(store.ListStacks{})
	if len(whole) != 104 || whole[0] != "a" || whole[1] != "b" || whole[103] != "c" {
		t.Fatalf("the list is %v", whole)
	}
	for _, limit := range []uint64{1, 7, 103, 104, 105, 1 << 63} {
		if diff := cmp.Diff(whole, names(store.ListStacks{Limit: limit})); diff != "" {
			t.Fatalf("in pages of %d: %s", limit, diff)
		}
		got := names(store.ListStacks{Prefix: "b", After: "b95", Limit: limit})
		want := []string{"b96", "b97", "b98", "b99", "bz"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("in pages of %d: %s", limit, diff)
		}
	}
	if got := names(store.ListStacks{Prefix: "b", After: "c"}); got != nil {
		t.Fatalf("after the prefix comes %v", got)
	}
	if got := names(store.ListStacks{Prefix: "b", After: "a", Limit: 50}); len(got) != 102 {
		t.Fatalf("with an After before the prefix there are %d", len(got))
	}
}

// No reply grows with the state alone.
func TestRepliesAreBounded(t *testing.T) {
	s := store.New()
	ctx := &statemachine.Context{Settings: api.Settings{MaxValueBytes: 1 << 30}}
	big := make([]byte, store.MaxReplyBytes/2+1)
	push := store.EncodeCommand(nil, store.Push{Stack: "big", Values: [][]byte{big, big}})
	s.Apply(ctx, push)
	if r := query(t, s, store.Items{Stack: "big", Limit: 2}); len(r.Values) != 1 || r.Size != 2 {
		t.Fatalf("%d of %d items", len(r.Values), r.Size)
	}
	if r := apply(t, s, store.Pop{Stack: "big", Count: 2}); len(r.Values) != 1 || r.Size != 1 {
		t.Fatalf("%d popped, %d left", len(r.Values), r.Size)
	}
	many := store.Push{Stack: "many", Values: make([][]byte, store.MaxListed+1)}
	apply(t, s, many)
	r := query(t, s, store.Items{Stack: "many", Limit: 1 << 40})
	if len(r.Values) != store.MaxListed {
		t.Fatalf("%d items are listed", len(r.Values))
	}
}

// The hash tells contents apart that have the same values, or the same values in the same places.
func TestTheHashCoversNamePlaceAndValue(t *testing.T) {
	hashes := map[uint64]string{}
	for name, commands := range map[string][]store.Command{
		"nothing":    nil,
		"a created":  {store.CreateStack{Stack: "a"}},
		"b created":  {store.CreateStack{Stack: "b"}},
		"a has 1":    {store.Push{Stack: "a", Values: values("1")}},
		"b has 1":    {store.Push{Stack: "b", Values: values("1")}},
		"a has 1, 2": {store.Push{Stack: "a", Values: values("1", "2")}},
		"a has 2, 1": {store.Push{Stack: "a", Values: values("2", "1")}},
		"a has 12":   {store.Push{Stack: "a", Values: values("12")}},
		"a has ''":   {store.Push{Stack: "a", Values: values("")}},
		"a has 1, b has 2": {store.Push{Stack: "a", Values: values("1")},
			store.Push{Stack: "b", Values: values("2")}},
		"a has 2, b has 1": {store.Push{Stack: "a", Values: values("2")},
			store.Push{Stack: "b", Values: values("1")}},
	} {
		s := store.New()
		for _, c := range commands {
			apply(t, s, c)
		}
		if other, found := hashes[s.Hash()]; found {
			t.Errorf("%q has the hash of %q", name, other)
		}
		hashes[s.Hash()] = name
	}
}

func TestDeletingLeavesNothing(t *testing.T) {
	s := store.New()
	hash, size := s.Hash(), s.Bytes()
	for range 3 {
		for i := range 1000 {
			apply(t, s, store.Push{Stack: "a", Values: values(fmt.Sprint(i))})
		}
		if s.Hash() == hash || s.Bytes() <= size {
			t.Fatal("a thousand items count nothing")
		}
		apply(t, s, store.DeleteStack{Stack: "a"})
		if s.Hash() != hash || s.Bytes() != size {
			t.Fatalf("%d bytes are left", s.Bytes())
		}
	}
}
