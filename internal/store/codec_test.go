package store_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// decodeQuery is the inverse of native.EncodeQuery.
func decodeQuery(encoded []byte) (native.Query, error) {
	o := native.Operations.Read(encoded)
	a, err := o.Decode(encoded)
	if err != nil {
		return nil, err
	}
	return o.Value(a).(native.Query), nil
}

func TestCommandsSurviveEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCommand(t)
		encoded := native.EncodeCommand([]byte("before"), c)[len("before"):]
		got, err := native.DecodeCommand(encoded)
		if diff := cmp.Diff(c, got); err != nil || diff != "" {
			t.Fatalf("%v (-want +got):\n%s", err, diff)
		}
		cut := rapid.IntRange(0, len(encoded)-1).Draw(t, "cut")
		atTail := bytes.Equal(encoded[:cut], withoutJobs(store.WriteOf(encoded), encoded)) ||
			bytes.Equal(encoded[:cut], forVersion(4, encoded))
		if c, ok := c.(native.Cancel); ok { // Free is optional too
			atTail = atTail || bytes.Equal(encoded[:cut], overHTTP(native.Cancel{Stack: c.Stack, ID: c.ID}))
		}
		if _, err := native.DecodeCommand(encoded[:cut]); (err == nil) != atTail {
			t.Fatalf("cut to %d of %d bytes its error is %v", cut, len(encoded), err)
		}
		if _, err := native.DecodeCommand(append(encoded, 0)); !errors.Is(err, codec.ErrTrailing) {
			t.Fatalf("with a trailing byte: %v", err)
		}
	})
}

func TestQueriesSurviveEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := drawQuery(t)
		encoded := native.EncodeQuery([]byte("before"), q)[len("before"):]
		got, err := decodeQuery(encoded)
		if diff := cmp.Diff(q, got); err != nil || diff != "" {
			t.Fatalf("%v (-want +got):\n%s", err, diff)
		}
		required := encoded
		if items, ok := q.(native.Items); ok { // the end is an optional extension
			items.End = keyspace.Top
			required = native.EncodeQuery(nil, items)
		}
		for cut := range encoded {
			if _, err := decodeQuery(encoded[:cut]); (err == nil) != (cut == len(required)) {
				t.Fatalf("cut to %d of %d bytes its error is %v", cut, len(encoded), err)
			}
		}
		if _, err := decodeQuery(append(encoded, 0)); !errors.Is(err, codec.ErrTrailing) {
			t.Fatalf("with a trailing byte: %v", err)
		}
	})
}

func TestRepliesSurviveEncoding(t *testing.T) {
	for _, r := range []execution.Reply{
		{},
		{Code: execution.TooLarge},
		{Created: true, Size: 1 << 63},
		{Size: 1, Values: values("", "x", "")},
		{Stacks: []execution.StackInfo{{Name: "a", Size: 3}, {Name: "b"}}, Next: "b"},
		{Keys: []execution.KeyInfo{{Key: "a", Revision: 3}, {Key: "b"}}, Next: "b"},
		{Revision: 300, Values: values("x")},
		{Size: 2, Values: values("x"), Lease: 300, Deliveries: 2},
		{Size: 2, Reserved: 1},
		{Created: true, Index: 7, Values: values("dawn")},
		{Code: execution.NoSuchKey, Txn: &execution.TxnReply{Held: true, Failed: 3}},
		{Txn: &execution.TxnReply{Steps: []execution.StepReply{{Do: "push", Reply: []byte("x")}}}},
		{
			Kind: native.KindPop, Code: execution.BadRequest, Created: true, Size: 9, Values: values("v"),
			Next: "n",
		},
	} {
		encoded := execution.EncodeReply([]byte("before"), r)[len("before"):]
		got, err := execution.DecodeReply(encoded)
		if diff := cmp.Diff(r, got); err != nil || diff != "" {
			t.Fatalf("%v (-want +got):\n%s", err, diff)
		}
		for cut := range encoded {
			if _, err := execution.DecodeReply(encoded[:cut]); err == nil {
				t.Fatalf("cut to %d of %d bytes it still decodes", cut, len(encoded))
			}
		}
		if _, err := execution.DecodeReply(append(encoded, 0)); !errors.Is(err, codec.ErrTrailing) {
			t.Fatalf("with a trailing byte: %v", err)
		}
	}
}

// What is no reply of this store must not be taken for one.
func TestAReplyIsOfAKnownKind(t *testing.T) {
	for _, r := range []execution.Reply{{Kind: 255}, {Code: 255}} {
		if got, err := execution.DecodeReply(execution.EncodeReply(nil, r)); !errors.Is(err,
			codec.ErrMalformed) {
			t.Errorf("%+v, %v", got, err)
		}
	}
}

func FuzzDecodeCommand(f *testing.F) {
	f.Add([]byte{})
	for _, c := range []native.Command{native.CreateStack{Stack: "a"}, native.DeleteStack{},
		native.Push{Stack: "a", Values: values("1", "")}, native.Pop{Stack: "b", Count: 300},
		native.PutKey{Key: "a", Value: []byte("1"), Match: operation.Missing},
		native.IncrKey{Key: "a", By: -300}, native.DeleteKey{Key: "a", Match: operation.MatchRevision(7)},
		native.DeleteKey{Key: "a", Match: operation.MatchRevision(7, 300)},
		native.Decide{Name: "a", Value: []byte("x")},
		native.Txn{If: []native.Condition{{Of: keyspace.Key, Name: "a", Is: native.HasValue}},
			Then: []native.Step{doing(native.Push{Stack: "b"})}, Else: []native.Step{{Do: "fly"}}},
		native.Reserve{Stack: "a", LeaseMs: 300, MaxDeliveries: 2}, native.Nack{Stack: "a", Lease: 7},
		native.Extend{Ack: native.Ack{Stack: "a", Lease: 7}, LeaseMs: 300}} {
		f.Add(native.EncodeCommand(nil, c))
		f.Add(native.EncodeCommand(operation.AppendDatabase(nil, 3), c))
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		c, err := native.DecodeCommand(encoded)
		database := operation.AppendDatabase(nil, operation.DatabaseOf(encoded))
		if err == nil && !bytes.Equal(native.EncodeCommand(database, c), encoded) {
			t.Fatalf("%+v has another encoding", c)
		}
		r := decoded(t, store.New().Apply(testContext, encoded).Reply)
		_, err = store.WriteOf(encoded).Decode(encoded) // it may be a Redis command, or an import
		if err != nil && r.Code != execution.BadRequest {
			t.Fatalf("the reply is %+v", r)
		}
	})
}

func FuzzDecodeQuery(f *testing.F) {
	f.Add([]byte{})
	for _, q := range []native.Query{native.GetStack{Stack: "a", WithTop: true},
		native.Items{Stack: "a", Offset: 1, Limit: 2},
		native.ListStacks{Prefix: "a", After: "ab", Limit: 9}, native.ListKeys{Limit: 1},
		native.GetKey{Key: "a"}, native.GetDecision{Name: "a"}} {
		f.Add(native.EncodeQuery(nil, q))
		f.Add(native.EncodeQuery(operation.AppendDatabase(nil, 3), q))
	}
	s := store.New()
	apply(f, s, native.Push{Stack: "a", Values: values("1", "2", "3")})
	f.Fuzz(func(t *testing.T, encoded []byte) {
		q, err := decodeQuery(encoded)
		database := operation.AppendDatabase(nil, operation.DatabaseOf(encoded))
		if err == nil && !bytes.Equal(native.EncodeQuery(database, q), encoded) {
			t.Fatalf("%+v has another encoding", q)
		}
		if _, err := execution.DecodeReply(s.Query(testContext, encoded).Reply); err != nil {
			t.Fatal(err)
		}
	})
}

func FuzzDecodeReply(f *testing.F) {
	f.Add([]byte{})
	f.Add(execution.EncodeReply(nil, execution.Reply{Created: true, Size: 3, Values: values("x", ""),
		Stacks: []execution.StackInfo{{Name: "a", Size: 1}}, Next: "a"}))
	f.Add(execution.EncodeReply(nil, execution.Reply{Txn: &execution.TxnReply{Held: true, Failed: 2}}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		r, err := execution.DecodeReply(encoded)
		if err == nil && !bytes.Equal(execution.EncodeReply(nil, r), encoded) {
			t.Fatalf("%+v has another encoding", r)
		}
	})
}

func FuzzRestore(f *testing.F) {
	f.Add([]byte{})
	s := store.New()
	f.Add(stream(f, s))
	apply(f, s, native.Push{Stack: "a", Values: values("1", "")})
	apply(f, s, native.Push{Stack: "a", End: keyspace.Bottom, Values: values("2")})
	apply(f, s, native.CreateStack{Stack: "b"})
	f.Add(stream(f, s))
	apply(f, s, native.PutKey{Key: "k", Value: []byte("1")})
	apply(f, s, native.Decide{Name: "d", Value: []byte("2")})
	f.Add(stream(f, s))
	for range 2 {
		apply(f, s, native.Reserve{Stack: "a", LeaseMs: 5})
		f.Add(stream(f, s))
		apply(f, s, native.Nack{Stack: "a"})
		f.Add(stream(f, s))
	}
	f.Fuzz(func(t *testing.T, snapshot []byte) {
		s := store.New()
		if err := s.Restore(bytes.NewReader(snapshot)); err != nil {
			return
		}
		if again := restored(t, s.Snapshot()); again.Hash() != s.Hash() {
			t.Fatal("restored again it is another store")
		}
		apply(t, s, native.Pop{Stack: "a", Count: 3, End: keyspace.Bottom})
		apply(t, s, native.IncrKey{Key: "k"})
		apply(t, s, native.Nack{Stack: "a"})
		s.Expire(&statemachine.Context{LogTime: 1 << 40})
		apply(t, s, native.DeleteStack{Stack: "a"})
		query(t, s, native.ListKeys{})
	})
}

// A list of revisions has its own encoding, and the other conditions keep that of release 0.2.
func TestMatchEncoding(t *testing.T) {
	for want, m := range map[string]operation.Match{
		"\x00": operation.Anything, "\x01": operation.Missing, "\x02": operation.Present,
		"\x03": operation.MatchRevision(), "\x0a": operation.MatchRevision(7, 7),
		"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x02\x01\x05": operation.MatchRevision(5, 1, 5),
	} {
		got := native.EncodeCommand(nil, native.DeleteKey{Key: "k", Match: m})
		if string(got) != "\x06\x01k"+want {
			t.Errorf("%+v is encoded as %q", m, got)
		}
	}
}
