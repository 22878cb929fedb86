package store_test

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var testContext = &statemachine.Context{Settings: api.Settings{MaxValueBytes: 8}}

// apply executes a command and returns a reply that lasts.
func apply(t testing.TB, s *store.Store, c native.Command) execution.Reply {
	t.Helper()
	return decoded(t, s.Apply(testContext, native.EncodeCommand(nil, c)).Reply)
}

func query(t testing.TB, s *store.Store, q native.Query) execution.Reply {
	t.Helper()
	return decoded(t, s.Query(testContext, native.EncodeQuery(nil, q)).Reply)
}

func decoded(t testing.TB, encoded []byte) execution.Reply {
	t.Helper()
	r, err := execution.DecodeReply(bytes.Clone(encoded))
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
	put := func(value string, m operation.Match) native.PutKey {
		return native.PutKey{Key: "k", Value: []byte(value), Match: m}
	}
	for i, step := range []struct {
		do   any
		want execution.Reply
	}{
		{native.GetKey{Key: "k"}, execution.Reply{Code: execution.NoSuchKey}},
		{native.DeleteKey{Key: "k"}, execution.Reply{Code: execution.NoSuchKey}},
		{native.DeleteKey{Key: "k", Match: operation.Present},
			execution.Reply{Code: execution.NoSuchKey}},
		{put("a", operation.Present), execution.Reply{Code: execution.RevisionMismatch}},
		{put("a", operation.MatchRevision(1)), execution.Reply{Code: execution.RevisionMismatch}},
		{put("a", operation.Missing), execution.Reply{Created: true, Revision: 6}},
		{put("b", operation.Missing), execution.Reply{Code: execution.RevisionMismatch}},
		{put("b", operation.MatchRevision(6)), execution.Reply{Revision: 8}},
		{put("c", operation.MatchRevision(6)), execution.Reply{Code: execution.RevisionMismatch}},
		{put("123456789", operation.Anything), execution.Reply{Code: execution.TooLarge}},
		{native.GetKey{Key: "k"}, execution.Reply{Revision: 8, Values: values("b")}},
		{native.IncrKey{Key: "k", By: 1}, execution.Reply{Code: execution.NotANumber}},
		{put("", operation.Anything), execution.Reply{Revision: 13}},
		{native.GetKey{Key: "k"}, execution.Reply{Revision: 13, Values: values("")}},
		{native.ListKeys{}, execution.Reply{Keys: []execution.KeyInfo{{Key: "k", Revision: 13}}}},
		{native.DeleteKey{Key: "k", Match: operation.MatchRevision(8)},
			execution.Reply{Code: execution.RevisionMismatch}},
		{native.DeleteKey{Key: "k", Match: operation.MatchRevision(13)}, execution.Reply{}},

		{native.IncrKey{Key: "n", By: 5}, execution.Reply{Revision: 18, Values: values("5")}},
		{native.IncrKey{Key: "n", By: -7}, execution.Reply{Revision: 19, Values: values("-2")}},
		{native.IncrKey{Key: "n", By: math.MinInt64}, execution.Reply{Code: execution.Overflow}},
		{native.IncrKey{Key: "n", By: math.MaxInt64}, execution.Reply{Revision: 21,
			Values: values("9223372036854775805")}},
		{native.IncrKey{Key: "n", By: 3}, execution.Reply{Code: execution.Overflow}},

		{native.GetDecision{Name: "d"}, execution.Reply{Code: execution.Undecided}},
		{native.Decide{Name: "d", Value: []byte("dawn")},
			execution.Reply{Created: true, Index: 9, Values: values("dawn")}},
		{native.Decide{Name: "d", Value: []byte("noon")},
			execution.Reply{Index: 9, Values: values("dawn")}},
		{native.GetDecision{Name: "d"}, execution.Reply{Index: 9, Values: values("dawn")}},

		{native.CreateStack{Stack: "s"}, execution.Reply{Created: true}},
		{native.PutKey{Key: "s"}, execution.Reply{Code: execution.WrongType}},
		{native.GetKey{Key: "d"}, execution.Reply{Code: execution.WrongType}},
		{native.DeleteKey{Key: "s"}, execution.Reply{Code: execution.WrongType}},
		{native.IncrKey{Key: "d"}, execution.Reply{Code: execution.WrongType}},
		{native.Decide{Name: "n"}, execution.Reply{Code: execution.WrongType}},
		{native.GetDecision{Name: "s"}, execution.Reply{Code: execution.WrongType}},
		{native.CreateStack{Stack: "n"}, execution.Reply{Code: execution.WrongType}},
		{native.Push{Stack: "n", Values: values("1")}, execution.Reply{Code: execution.WrongType}},
		{native.Pop{Stack: "d", Count: 1}, execution.Reply{Code: execution.WrongType}},
		{native.GetStack{Stack: "n"}, execution.Reply{Code: execution.WrongType}},
		{native.DeleteStack{Stack: "d"}, execution.Reply{Code: execution.WrongType}},
		{native.PutKey{Key: ""}, execution.Reply{Code: execution.BadRequest}},
		{native.Decide{Name: ""}, execution.Reply{Code: execution.BadRequest}},
	} {
		ctx.Op, ctx.Index = uint64(i+1), 9
		var got execution.Reply
		switch do := step.do.(type) {
		case native.Command:
			got = decoded(t, s.Apply(&ctx, native.EncodeCommand(nil, do)).Reply)
			step.want.Kind = got.Kind
		case native.Query:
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
		do   native.Command
		at   uint64 // log time
		due  uint64 // afterwards
		left string // the keys
	}{
		{native.PutKey{Key: "a", TTL: 100}, 7, 107, "a"},
		{native.PutKey{Key: "b", TTL: 50}, 8, 58, "ab"},
		{native.PutKey{Key: "c", Value: []byte("1"), TTL: 50}, 8, 58, "abc"},
		{native.PutKey{Key: "a"}, 9, 58, "abc"},
		{native.IncrKey{Key: "c", By: 1}, 57, 58, "abc"},
		{native.PutKey{Key: "d", TTL: 1}, 58, 59, "ad"},
		{native.DeleteKey{Key: "d"}, 58, 0, "a"},
		{native.PutKey{Key: "e", TTL: 1 << 63}, 60, 60 + 1<<62, "ae"},
	} {
		ctx.LogTime = step.at
		ctx.Op += s.Expire(&ctx).ExtraOps
		ctx.Op++
		s.Apply(&ctx, native.EncodeCommand(nil, step.do))
		left := ""
		for _, k := range query(t, s, native.ListKeys{}).Keys {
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

func doing(o native.Command) native.Step {
	encoded := native.EncodeCommand(nil, o)
	return native.Step{Do: native.Operations.Write(encoded).Name, Encoded: encoded}
}

// A transaction that cannot do one step leaves all as it was: also a stack, where it began to
// change it, and what waits for log time.
func TestATransactionIsDoneWholeOrNot(t *testing.T) {
	s := store.New()
	apply(t, s, native.Push{Stack: "a", Values: values("1", "2")})
	apply(t, s, native.PutKey{Key: "k", Value: []byte("x"), TTL: 5})
	hash, size, due := s.Hash(), s.Bytes(), s.Due()
	steps := []native.Step{
		doing(native.Pop{Stack: "a", Count: 1}), doing(native.Push{Stack: "b", Values: values("3")}),
		doing(native.DeleteKey{Key: "k"}), doing(native.Decide{Name: "d"}),
		doing(native.IncrKey{Key: "b"}),
	}
	r := apply(t, s, native.Txn{Then: steps})
	want := execution.Reply{Kind: native.KindTxn, Code: execution.WrongType,
		Txn: &execution.TxnReply{Held: true, Failed: 5}}
	if diff := cmp.Diff(want, r); diff != "" {
		t.Error(diff)
	}
	if s.Hash() != hash || s.Bytes() != size || s.Due() != due {
		t.Error("a part of it was done")
	}
	isEmpty := []native.Condition{{Of: keyspace.Stack, Name: "a", Is: native.HasSize}}
	r = apply(t, s, native.Txn{If: isEmpty, Then: steps, Else: steps[:4]})
	if r.Code != execution.OK || r.Txn.Held || len(r.Txn.Steps) != 4 || s.Due() != 0 {
		t.Errorf("%+v, and %d is due", r, s.Due())
	}
	if popped := decoded(t, r.Txn.Steps[0].Reply); string(popped.Values[0]) != "2" {
		t.Errorf("it popped %q", popped.Values)
	}
	for name, c := range map[string]native.Txn{
		"a transaction in one": {Then: []native.Step{doing(native.Txn{})}},
		"a stack's revision": {If: []native.Condition{
			{Of: keyspace.Stack, Name: "a", Is: native.HasRevision},
		}},
		"too many steps":      {Then: make([]native.Step, native.MaxSteps+1)},
		"a step of two minds": {Then: []native.Step{{Do: "push", Encoded: steps[0].Encoded}}},
	} {
		if r := apply(t, s, c); r.Code != execution.BadRequest {
			t.Errorf("%s is answered %+v", name, r)
		}
	}
	later := native.EncodeCommand(nil, native.Txn{Else: []native.Step{{Do: "fly"}}})
	if s.Understands(later) || !s.Understands(native.EncodeCommand(nil, native.Txn{Then: steps})) {
		t.Error("what a transaction does decides whether this version has it")
	}
}

// TestCommands is the table of what each command answers, in order, on one store.
func TestCommands(t *testing.T) {
	s, long := store.New(), strings.Repeat("n", keyspace.MaxNameBytes)
	for i, step := range []struct {
		do   any
		want execution.Reply
	}{
		{native.Pop{Stack: "a", Count: 1}, execution.Reply{Code: execution.NoSuchStack}},
		{native.DeleteStack{Stack: "a"}, execution.Reply{Code: execution.NoSuchStack}},
		{native.GetStack{Stack: "a"}, execution.Reply{Code: execution.NoSuchStack}},
		{native.Items{Stack: "a", Limit: 1}, execution.Reply{Code: execution.NoSuchStack}},
		{native.Push{Stack: "a", Values: values("1"), MustExist: true},
			execution.Reply{Code: execution.NoSuchStack}},
		{native.ListStacks{}, execution.Reply{}},

		{native.CreateStack{Stack: "a"}, execution.Reply{Created: true}},
		{native.Pop{Stack: "a", Count: 1}, execution.Reply{}},
		{native.GetStack{Stack: "a", WithTop: true}, execution.Reply{}},
		{native.Push{Stack: "a", Values: values("1", "2", "3"), MustExist: true},
			execution.Reply{Size: 3}},
		{native.CreateStack{Stack: "a"}, execution.Reply{Size: 3}},
		{native.GetStack{Stack: "a"}, execution.Reply{Size: 3}},
		{native.GetStack{Stack: "a", WithTop: true}, execution.Reply{Size: 3, Values: values("3")}},
		{native.Push{Stack: "a", Values: values("y", "z"), End: keyspace.Bottom},
			execution.Reply{Size: 5}},
		{native.Items{Stack: "a", Limit: 9},
			execution.Reply{Size: 5, Values: values("3", "2", "1", "y", "z")}},
		{native.Items{Stack: "a", Offset: 1, Limit: 2},
			execution.Reply{Size: 5, Values: values("2", "1")}},
		{native.Items{Stack: "a", Offset: 5, Limit: 2}, execution.Reply{Size: 5}},
		{native.Items{Stack: "a", Offset: 1 << 63, Limit: 2}, execution.Reply{Size: 5}},
		{native.Pop{Stack: "a", Count: 2}, execution.Reply{Size: 3, Values: values("3", "2")}},
		{native.Pop{Stack: "a", Count: 1, End: keyspace.Bottom},
			execution.Reply{Size: 2, Values: values("z")}},
		{native.Pop{Stack: "a", Count: 1 << 63}, execution.Reply{Values: values("1", "y")}},

		{native.Push{Stack: "b", Values: values("12345678")},
			execution.Reply{Created: true, Size: 1}},
		{native.Push{Stack: "b", Values: values("1", "123456789", "2")},
			execution.Reply{Code: execution.TooLarge}},
		{native.Push{Stack: "c", Values: values("123456789")},
			execution.Reply{Code: execution.TooLarge}},
		{native.Push{Stack: "c"}, execution.Reply{Created: true}},
		{native.Push{Stack: "b", Values: values("")}, execution.Reply{Size: 2}},
		{native.GetStack{Stack: "b", WithTop: true}, execution.Reply{Size: 2, Values: values("")}},
		{native.ListStacks{}, execution.Reply{Stacks: []execution.StackInfo{
			{Name: "a"}, {Name: "b", Size: 2}, {Name: "c"}}}},
		{native.DeleteStack{Stack: "b"}, execution.Reply{}},
		{native.GetStack{Stack: "b"}, execution.Reply{Code: execution.NoSuchStack}},

		{native.CreateStack{Stack: ""}, execution.Reply{Code: execution.BadRequest}},
		{native.CreateStack{Stack: long}, execution.Reply{Created: true}},
		{native.CreateStack{Stack: long + "n"}, execution.Reply{Code: execution.BadRequest}},
		{native.DeleteStack{Stack: ""}, execution.Reply{Code: execution.BadRequest}},
		{native.Push{Stack: "", Values: values("x")}, execution.Reply{Code: execution.BadRequest}},
		{native.Push{Stack: "a", Values: values("x"), End: 2},
			execution.Reply{Code: execution.BadRequest}},
		{native.Pop{Stack: "a"}, execution.Reply{Code: execution.BadRequest}},
		{native.Pop{Stack: "a", Count: 1, End: 2}, execution.Reply{Code: execution.BadRequest}},
		{native.GetStack{Stack: ""}, execution.Reply{Code: execution.BadRequest}},
		{native.Items{Stack: ""}, execution.Reply{Code: execution.BadRequest}},
	} {
		var got execution.Reply
		switch do := step.do.(type) {
		case native.Command:
			got = apply(t, s, do)
			step.want.Kind = execution.Kind(native.EncodeCommand(nil, do)[0])
		case native.Query:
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
	apply(t, s, native.Push{Stack: "a", Values: values("1")})
	hash := s.Hash()
	cmd := native.EncodeCommand(nil, native.Push{Stack: "a", Values: values("2")})
	for cut := range cmd {
		if r := decoded(t, s.Apply(testContext, cmd[:cut]).Reply); r.Code != execution.BadRequest {
			t.Fatalf("cut to %d bytes it is answered %d", cut, r.Code)
		}
	}
	if r := decoded(t, s.Query(testContext, []byte{99}).Reply); r.Code != execution.BadRequest {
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
		apply(t, s, native.CreateStack{Stack: fmt.Sprintf("b%02d", i)})
	}
	for _, name := range []string{"a", "b", "c", "bz"} {
		apply(t, s, native.CreateStack{Stack: name})
	}
	names := func(q native.ListStacks) (names []string) {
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
	whole := names(native.ListStacks{})
	if len(whole) != 104 || whole[0] != "a" || whole[1] != "b" || whole[103] != "c" {
		t.Fatalf("the list is %v", whole)
	}
	for _, limit := range []uint64{1, 7, 103, 104, 105, 1 << 63} {
		if diff := cmp.Diff(whole, names(native.ListStacks{Limit: limit})); diff != "" {
			t.Fatalf("in pages of %d: %s", limit, diff)
		}
		got := names(native.ListStacks{Prefix: "b", After: "b95", Limit: limit})
		want := []string{"b96", "b97", "b98", "b99", "bz"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("in pages of %d: %s", limit, diff)
		}
	}
	if got := names(native.ListStacks{Prefix: "b", After: "c"}); got != nil {
		t.Fatalf("after the prefix comes %v", got)
	}
	if got := names(native.ListStacks{Prefix: "b", After: "a", Limit: 50}); len(got) != 102 {
		t.Fatalf("with an After before the prefix there are %d", len(got))
	}
}

// No reply grows with the state alone.
func TestRepliesAreBounded(t *testing.T) {
	s := store.New()
	ctx := &statemachine.Context{Settings: api.Settings{MaxValueBytes: 1 << 30}}
	big := make([]byte, execution.MaxReplyBytes/2+1)
	push := native.EncodeCommand(nil, native.Push{Stack: "big", Values: [][]byte{big, big}})
	s.Apply(ctx, push)
	if r := query(t, s, native.Items{Stack: "big", Limit: 2}); len(r.Values) != 1 || r.Size != 2 {
		t.Fatalf("%d of %d items", len(r.Values), r.Size)
	}
	if r := apply(t, s, native.Pop{Stack: "big", Count: 2}); len(r.Values) != 1 || r.Size != 1 {
		t.Fatalf("%d popped, %d left", len(r.Values), r.Size)
	}
	many := native.Push{Stack: "many", Values: make([][]byte, native.MaxListed+1)}
	apply(t, s, many)
	r := query(t, s, native.Items{Stack: "many", Limit: 1 << 40})
	if len(r.Values) != native.MaxListed {
		t.Fatalf("%d items are listed", len(r.Values))
	}
}

// The hash tells contents apart that have the same values, or the same values in the same places.
func TestTheHashCoversNamePlaceAndValue(t *testing.T) {
	hashes := map[uint64]string{}
	for name, commands := range map[string][]native.Command{
		"nothing":    nil,
		"a created":  {native.CreateStack{Stack: "a"}},
		"b created":  {native.CreateStack{Stack: "b"}},
		"a has 1":    {native.Push{Stack: "a", Values: values("1")}},
		"b has 1":    {native.Push{Stack: "b", Values: values("1")}},
		"a has 1, 2": {native.Push{Stack: "a", Values: values("1", "2")}},
		"a has 2, 1": {native.Push{Stack: "a", Values: values("2", "1")}},
		"a has 12":   {native.Push{Stack: "a", Values: values("12")}},
		"a has ''":   {native.Push{Stack: "a", Values: values("")}},
		"a has 1, b has 2": {native.Push{Stack: "a", Values: values("1")},
			native.Push{Stack: "b", Values: values("2")}},
		"a has 2, b has 1": {native.Push{Stack: "a", Values: values("2")},
			native.Push{Stack: "b", Values: values("1")}},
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
			apply(t, s, native.Push{Stack: "a", Values: values(fmt.Sprint(i))})
		}
		if s.Hash() == hash || s.Bytes() <= size {
			t.Fatal("a thousand items count nothing")
		}
		apply(t, s, native.DeleteStack{Stack: "a"})
		if s.Hash() != hash || s.Bytes() != size {
			t.Fatalf("%d bytes are left", s.Bytes())
		}
	}
}
