package store_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func drawName(t *rapid.T) string {
	if rapid.Bool().Draw(t, "few names") {
		return rapid.SampledFrom([]string{"a", "b", "a", "a.dead"}).Draw(t, "stack")
	}
	return fmt.Sprintf("s%d", rapid.IntRange(0, 60).Draw(t, "number"))
}

// writes are all that a store can do, the common ones more than once.
var writes = func() (all []*execution.Operation) {
	for _, o := range native.Operations.All {
		switch {
		case o.Read:
		case o.Name == "push" || o.Name == "pop":
			all = append(all, o, o)
		default:
			all = append(all, o)
		}
	}
	return all
}()

func drawCommand(t *rapid.T) native.Command {
	return drawArgument(t, rapid.SampledFrom(writes).Draw(t, "operation")).(native.Command)
}

// drawArgument draws what an operation is asked with.
func drawArgument(t *rapid.T, o *execution.Operation) any {
	a := o.New()
	for _, f := range a.Fields() {
		switch v := f.Value.(type) {
		case *string:
			*v = drawName(t)
		case *[]string:
			*v = rapid.SliceOfN(rapid.Custom(drawName), 1, 3).Draw(t, f.Name)
		case *operation.Delay:
			*v = rapid.SampledFrom([]operation.Delay{0, 0, 0, 0, 1, 60, 200}).Draw(t, f.Name)
		case *operation.Time:
			*v = rapid.SampledFrom([]operation.Time{0, 0, 0, 0, 1<<40 + 200, 1<<40 + 900}).Draw(t, f.Name)
		case *uint64:
			isOptional := strings.HasSuffix(f.Name, "backoff_ms") || f.Name == "job"
			if f.Name == "group_concurrency" { // without a group, it would make each push invalid
				continue
			}
			if isOptional && rapid.Bool().Draw(t, "omitted") {
				continue
			}
			*v = rapid.SampledFrom([]uint64{1, 2, 100, 500, 1 << 63}).Draw(t, f.Name)
		case *int64:
			*v = rapid.SampledFrom([]int64{1, 1, -1, 99, 0, math.MaxInt64, math.MinInt64}).Draw(t, f.Name)
		case *operation.Duration:
			*v = operation.Duration(rapid.SampledFrom([]int{0, 0, 1, 50, 1 << 62}).Draw(t, f.Name))
		case *operation.Match:
			*v = rapid.SampledFrom([]operation.Match{{}, {}, {}, {}, {}, operation.Missing,
				operation.Present, operation.MatchRevision(), operation.MatchRevision(4),
				operation.MatchRevision(17), operation.MatchRevision(2, 4, 6, 10, 14, 20, 30),
			}).Draw(t, f.Name)
		case *[]byte:
			*v = []byte(rapid.SampledFrom([]string{"", "1", "-9", "x", "more than 8 bytes"}).Draw(t, f.Name))
		case operation.Choice:
			*v.At = uint8(rapid.IntRange(0, len(v.Of)-1).Draw(t, f.Name))
		case *bool:
			*v = rapid.Bool().Draw(t, f.Name)
		case *operation.Not:
			*v = operation.Not(rapid.Bool().Draw(t, f.Name))
		case *[][]byte:
			*v = drawValues(t)
		case *[]native.Condition:
			for range rapid.IntRange(0, 2).Draw(t, f.Name) {
				if c := drawCondition(t); c.Valid() {
					*v = append(*v, c)
				}
			}
		case *[]native.Step:
			for range rapid.IntRange(0, 4).Draw(t, f.Name) {
				*v = append(*v, drawStep(t))
			}
		}
	}
	if c, isLimit := a.(*native.SetLimit); isLimit && rapid.IntRange(0, 4).Draw(t, "valid") > 0 {
		c.Limit = rapid.SampledFrom(modelLimits).Draw(t, "limit")
	}
	return o.Value(a)
}

func drawCondition(t *rapid.T) native.Condition {
	return native.Condition{
		Of:   keyspace.Type(rapid.IntRange(1, 3).Draw(t, "of")),
		Name: drawName(t),
		Is:   native.Test(rapid.IntRange(0, 4).Draw(t, "is")), Value: []byte("1"),
		Number: uint64(rapid.IntRange(0, 9).Draw(t, "number")),
	}
}

// drawStep draws any operation but a transaction.
func drawStep(t *rapid.T) native.Step {
	o := rapid.SampledFrom(native.Operations.All).Filter(func(o *execution.Operation) bool {
		return o.Name != "txn"
	}).Draw(t, "step")
	return native.Step{Do: o.Name, Encoded: native.Operations.Encode(nil, drawArgument(t, o))}
}

// withoutJobs removes the delays from a command, as the gateway refuses them in an older cluster.
func withoutJobs(o *execution.Operation, encoded []byte) []byte {
	a, _ := o.Decode(encoded)
	switch c := a.(type) {
	case *native.Push:
		c.DelayMs, c.At = 0, 0
	case *native.Nack:
		c.DelayMs, c.Uncounted = 0, false
	case *native.Reserve:
		c.Backoff = keyspace.Backoff{}
	case *native.ReserveMany:
		c.Each.Backoff = keyspace.Backoff{}
	case *native.Txn:
		for _, steps := range [][]native.Step{c.Then, c.Else} {
			for i, step := range steps {
				steps[i].Encoded = withoutJobs(native.Operations.Named(step.Do), step.Encoded)
			}
		}
	}
	return o.Encode(nil, a)
}

// forVersion removes from a command what the gateway refuses at a cluster version.
func forVersion(version uint64, encoded []byte) []byte {
	if version < api.JobsSince {
		encoded = withoutJobs(store.WriteOf(encoded), encoded)
	}
	if version < api.QueuesSince {
		_, encoded = withoutQueues(store.WriteOf(encoded), encoded)
	}
	return encoded
}

func withoutQueues(o *execution.Operation, encoded []byte) (name string, _ []byte) {
	if o.MinVersion >= api.QueuesSince {
		return "createStack", overHTTP(native.CreateStack{Stack: "a"})
	}
	a, _ := o.Decode(encoded)
	switch c := a.(type) {
	case *native.Nack:
		c.Dead, c.Error = false, ""
	case *native.Requeue:
		c.Job = 0
	case *native.Cancel:
		c.Job = 0
	case *native.Txn:
		for _, steps := range [][]native.Step{c.Then, c.Else} {
			for i, step := range steps {
				steps[i].Do, steps[i].Encoded = withoutQueues(native.Operations.Named(step.Do), step.Encoded)
			}
		}
	}
	return o.Name, o.Encode(nil, a)
}

// aboutLease makes a command that is about a lease of the stack "a" about one that there is.
func aboutLease(t *rapid.T, a *model.Stack, c native.Command) native.Command {
	if _, ok := c.(native.Cancel); ok && a != nil && len(a.Delayed) > 0 {
		return native.Cancel{Stack: "a", ID: rapid.SampledFrom(a.Delayed).Draw(t, "id").ID}
	}
	if a == nil || len(a.Leases) == 0 {
		return c
	}
	of := native.Ack{Stack: "a", Lease: rapid.SampledFrom(a.Leases).Draw(t, "lease").Number}
	switch c := c.(type) {
	case native.Ack:
		return of
	case native.Nack:
		c.Stack, c.Lease = of.Stack, of.Lease
		return c
	case native.Extend:
		return native.Extend{Ack: of, LeaseMs: c.LeaseMs}
	}
	return c
}

func drawValues(t *rapid.T) (values [][]byte) {
	start, size := rapid.IntRange(0, 9999).Draw(t, "start"), rapid.IntRange(0, 5).Draw(t, "values")
	if size == 5 {
		size = rapid.IntRange(0, 200).Draw(t, "many values")
	}
	for i := range size {
		values = append(values, fmt.Appendf(nil, "%d", start+i))
	}
	if rapid.IntRange(0, 19).Draw(t, "too large") == 0 {
		values = append(values, []byte("more than 8 bytes"))
	}
	return values
}

func drawQuery(t *rapid.T) native.Query {
	limit := rapid.SampledFrom([]uint64{1, 3, 200}).Draw(t, "limit")
	list := native.ListStacks{Limit: limit,
		Prefix: rapid.SampledFrom([]string{"", "s", "s1", "z"}).Draw(t, "prefix"),
		After:  rapid.SampledFrom([]string{"", "a", "s1", "s30"}).Draw(t, "after")}
	switch rapid.IntRange(0, 9).Draw(t, "query") {
	case 0:
		return native.GetStack{Stack: drawName(t), WithTop: rapid.Bool().Draw(t, "top")}
	case 1:
		return native.Items{Stack: drawName(t), Limit: limit,
			End:    keyspace.End(rapid.IntRange(0, 1).Draw(t, "end")),
			Offset: rapid.Uint64Range(0, 500).Draw(t, "offset")}
	case 2:
		return native.GetKey{Key: drawName(t)}
	case 3:
		return native.GetDecision{Name: drawName(t)}
	case 4:
		return native.ListKeys(list)
	case 5:
		return native.ListDecisions{ListStacks: list}
	case 6:
		return native.Browse{ListStacks: list, Of: uint8(rapid.IntRange(0, 2).Draw(t, "type"))}
	case 7:
		after := rapid.SampledFrom([]string{"", "", "20", "x"}).Draw(t, "lease")
		return native.ListLeases{Stack: drawName(t), After: after, Limit: limit}
	case 8:
		return native.ListDelayed{Stack: drawName(t), Limit: limit}
	}
	return list
}

func redisDrawer(t *rapid.T, ctx *statemachine.Context) *model.RedisDrawer {
	// rapid prefers small numbers, which would leave out the last operations.
	random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), ctx.Op))
	oneOf := func(all ...string) string { return all[random.IntN(len(all))] }
	return &model.RedisDrawer{
		Below: random.IntN, Now: ctx.Now, Op: ctx.Op, Version: ctx.Version,
		Name: func() string { return oneOf("a", "a", "a", "b", "b", "a.dead", "s1") },
		Value: func() []byte {
			return []byte(oneOf("1", "1", "1", "x", "x", "x", "", "007", "2.5", "more than 8 bytes"))
		},
	}
}

// argumentOf returns an operation in words.
func argumentOf(o *execution.Operation, encoded []byte) string {
	a, _ := o.Decode(encoded)
	return fmt.Sprintf("%T%+[1]v, Redis: %v", o.Value(a), execution.IsRedis(o))
}

// TestAStoreDoesWhatTheModelDoes compares random commands and queries with the model, on a store
// that is frozen, and replaced by one restored from a frozen view, at random. Every frozen view
// must hold, in the end, what the model held at its moment. A second store that gets the same
// commands and is never frozen must agree on every reply and hash.
func TestAStoreDoesWhatTheModelDoes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		type moment struct {
			view  io.WriterTo
			ctx   statemachine.Context
			hash  uint64
			bytes uint64
		}
		var moments []moment
		s, other, m := store.New(), store.New(), model.NewStore()
		s.SetProfiler(&alwaysSlow{})
		ctx, ops := *testContext, uint64(0)
		ctx.Version = uint64(rapid.IntRange(3, api.ClusterVersion).Draw(rt, "version"))
		redisShare := rapid.IntRange(0, 3).Draw(rt, "quarters of the writes over the Redis protocol")
		clockErrors := []uint64{0, 0, 0, 0, 0, 0, 50, 300, 300, 86_400_000}
		same := func(of any, want, got []byte) {
			if !bytes.Equal(want, got) {
				rt.Fatalf("%+v (-want +got):\n%s", of, cmp.Diff(decoded(t, want), decoded(t, got)))
			}
		}
		for range rapid.IntRange(1, 60).Draw(rt, "commands") {
			from := ctx.Version
			if rapid.IntRange(0, 9).Draw(rt, "upgrade") == 0 {
				ctx.Version = min(ctx.Version+1, api.ClusterVersion)
			}
			ctx.Index++
			ctx.Op += 2
			ctx.LogTime += rapid.SampledFrom([]uint64{0, 1, 60, 0, 1, 300}).Draw(rt, "ms")
			ctx.Now = 1<<40 + ctx.LogTime + rapid.SampledFrom(clockErrors).Draw(rt, "clock")
			ctx.ClockMayLag = ctx.Version >= api.WallClockTTLsSince &&
				rapid.IntRange(0, 4).Draw(rt, "may lag") == 0
			if s.Due() != m.Due() {
				rt.Fatalf("a key expires at %d, not %d", s.Due(), m.Due())
			}
			for _, timed := range []statemachine.Traits{m.Traits(), s.Traits(), other.Traits()} {
				at := ctx
				timed.Raised(&at, from)
				at.Op += timed.Expiry.Expire(&at).ExtraOps
				ops = at.Op
			}
			ctx.Op = ops
			drawer := redisDrawer(rt, &ctx)
			command := aboutLease(rt, m.Stack(ctx.Index, "a"), drawCommand(rt))
			random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "unique"), ctx.Op))
			encoded := native.EncodeCommand(nil, withUniqueFields(random, ctx.Version, command))
			encoded = forVersion(ctx.Version, encoded)
			if ctx.Version >= api.RedisSince && drawer.Below(4) < redisShare {
				encoded = drawer.Draw(false)
			}
			c := argumentOf(store.WriteOf(encoded), encoded)
			if must := s.MustWait(encoded); must != m.MustWait(encoded) {
				rt.Fatalf("%+v must wait: %v", c, must)
			}
			want := m.Apply(&ctx, encoded)
			got := s.Apply(&ctx, encoded)
			same(c, want.Reply, got.Reply)
			afterSnapshot := other.Apply(&ctx, encoded)
			same(c, want.Reply, afterSnapshot.Reply)
			if afterSnapshot.Cost != got.Cost || afterSnapshot.Steps != got.Steps {
				rt.Fatalf("%+v has another cost or other steps after a snapshot", c)
			}
			if afterSnapshot.ExtraOps != want.ExtraOps {
				rt.Fatalf("%+v takes %d more ops, not %d", c, afterSnapshot.ExtraOps, want.ExtraOps)
			}
			ctx.Op += want.ExtraOps
			if s.Hash() != other.Hash() {
				rt.Fatalf("two stores differ after %+v", c)
			}
			q := drawQuery(rt)
			encoded = native.EncodeQuery(nil, q)
			same(q, m.Query(&ctx, encoded).Reply, s.Query(&ctx, encoded).Reply)
			encoded = drawer.Draw(true)
			same(argumentOf(store.ReadOf(encoded), encoded),
				m.Query(&ctx, encoded).Reply, s.Query(&ctx, encoded).Reply)
			switch rapid.IntRange(0, 9).Draw(rt, "freeze") {
			case 0:
				moments = append(moments, moment{s.Snapshot(), ctx, s.Hash(), s.Bytes()})
			case 1:
				s = restored(t, s.Snapshot())
			}
		}
		moments = append(moments, moment{s.Snapshot(), ctx, s.Hash(), s.Bytes()})
		for _, at := range moments {
			r := restored(t, at.view)
			if r.Hash() != at.hash || r.Bytes() != at.bytes {
				rt.Fatalf("a frozen view has another hash, or %d bytes", r.Bytes())
			}
			compareContent(rt, &at.ctx, r, m)
		}
	})
}

func restored(t testing.TB, view io.WriterTo) *store.Store {
	t.Helper()
	var stream bytes.Buffer
	if n, err := view.WriteTo(&stream); err != nil || n != int64(stream.Len()) {
		t.Fatalf("WriteTo: %d of %d bytes, %v", n, stream.Len(), err)
	}
	s := store.New()
	if err := s.Restore(&stream); err != nil {
		t.Fatal(err)
	}
	return s
}

// compareContent compares all that names stand for, and what they count.
func compareContent(t rapid.TB, ctx *statemachine.Context, s *store.Store, m *model.Store) {
	count := 0
	same := func(q native.Query) {
		encoded := native.EncodeQuery(nil, q)
		if !bytes.Equal(m.Query(ctx, encoded).Reply, s.Query(ctx, encoded).Reply) {
			t.Fatalf("%+v is answered otherwise", q)
		}
	}
	compareDatabases(t, ctx, s, m)
	same(native.ListStacks{})
	same(native.ListKeys{})
	if ctx.Version >= api.QueuesSince {
		same(native.ListQueues{})
		count += bytesOfRuns(s, m, ctx.Index)
	}
	for name, thing := range everyThing(m, ctx.Index) {
		count += len(name)
		switch x := thing.(type) {
		case *model.Stack:
			same(native.Items{Stack: name})
			same(native.ListDelayed{Stack: name})
			same(native.ListDead{Stack: name})
			count += bytesOfJobs(x) + bytesOfNames(name, x) + min(len(x.Delayed), 1)*(768+2*len(name))
			for _, d := range x.Delayed {
				count += len(d.Value) + 64
			}
			if x.Limit.IsSet() {
				count += 2*len(name) + 80
			}
			if count += x.Overhead(ctx.Version); x.Expires > 0 {
				count += len(name) + 25
			}
			for _, item := range x.Items {
				if count += len(item.Value) + 32; item.InSlot {
					count += 25 + 32
				} else if item.Deliveries > 0 && !item.Detailed {
					row := append(binary.AppendUvarint(nil, item.Deliveries), byte(item.End))
					count += 2 + len(name) + 8 + len(binary.AppendVarint(row, item.Place)) + 16
				}
			}
			for _, l := range x.Leases {
				row := binary.AppendUvarint(binary.AppendUvarint(nil, l.Ends), l.Deliveries)
				row = append(binary.AppendUvarint(row, l.Most), byte(l.End))
				row = binary.AppendVarint(row, l.Place)
				row = append(binary.AppendUvarint(row, uint64(len(l.Value))), l.Value...)
				row = codec.Encode(row, &l.Backoff)
				count += 2 + len(name) + 8 + len(row) + 16 + 2 + len(name) + 8 + 25
			}
		case *model.Key:
			same(native.GetKey{Key: name})
			row := binary.AppendUvarint(binary.AppendUvarint(nil, x.Revision), x.Expires)
			if x.IsNative {
				count += 2
			}
			if count += len(row) + len(x.Value) + 16; x.Expires > 0 {
				count += len(name) + 25
			}
		case *model.Dict:
			if count += x.Bytes(); x.Expires > 0 {
				count += len(name) + 25
			}
		case *model.Decision:
			same(native.GetDecision{Name: name})
			count += len(binary.AppendUvarint(nil, x.Index)) + len(x.Value) + 16
		}
	}
	if got := s.BytesAt(ctx.Version); got != uint64(count) {
		t.Fatalf("Bytes is %d, not %d", got, count)
	}
}
