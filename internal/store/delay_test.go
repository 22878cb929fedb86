package store_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func reserveMany(count uint64, stacks ...string) native.ReserveMany {
	each := native.Reserve{End: keyspace.Bottom, LeaseMs: 100}
	return native.ReserveMany{Stacks: stacks, Count: count, Each: each}
}

// jobStore is a store whose clocks a test moves.
type jobStore struct{ *redisStore }

func newJobStore(t testing.TB) jobStore {
	s := jobStore{newStoreOfVersion(t, api.JobsSince)}
	s.ctx.LogTime, s.ctx.Now = 0, 1<<40
	return s
}

func (s jobStore) write(command []byte) execution.Reply {
	s.ctx.Op++
	r := decoded(s.t, bytes.Clone(s.Apply(&s.ctx, command).Reply))
	s.ctx.Op += s.outcome.ExtraOps
	return r
}

func (s jobStore) read(q native.Query) execution.Reply {
	return decoded(s.t, s.Query(&s.ctx, native.EncodeQuery(nil, q)).Reply)
}

// pass begins an entry so many milliseconds later.
func (s jobStore) pass(ms uint64) {
	s.ctx.LogTime, s.ctx.Now = s.ctx.LogTime+ms, s.ctx.Now+ms
	s.ctx.Op += s.Expire(&s.ctx).ExtraOps
}

// wantItems compares a stack's items, from the top, and the number of its delayed ones.
func (s jobStore) wantItems(stack, items string, delayed uint64) {
	s.t.Helper()
	got := string(bytes.Join(s.read(native.Items{Stack: stack}).Values, []byte(" ")))
	if n := s.read(native.GetStack{Stack: stack}).Delayed; got != items || n != delayed {
		s.t.Fatalf("%s has %q and %d delayed items, want %q and %d", stack, got, n, items, delayed)
	}
}

func TestDelayAcrossAnOutageAndARestore(t *testing.T) {
	s := newJobStore(t)
	s.write(overHTTP(native.Push{Stack: "q", Values: values("log"), DelayMs: 1000}))
	s.write(overHTTP(native.Push{Stack: "q", Values: values("b"), At: s.ctx.Now + 6000}))
	s.write(overHTTP(native.Push{Stack: "q", Values: values("a"), At: s.ctx.Now + 5000}))
	s.Store = restored(t, s.Snapshot())
	s.ctx.Now += 3_600_000
	s.Succeed(&s.ctx)
	s.pass(1000)
	s.wantItems("q", "b a", 1)
	s.pass(1)
	s.wantItems("q", "log b a", 0)
}

func TestDelayBacklogHoldsNothingBack(t *testing.T) {
	s, push := newJobStore(t), native.Push{Stack: "bulk", DelayMs: 1}
	for i := range 3 * keyspace.MaxDelivered {
		push.Values = append(push.Values, fmt.Append(nil, i))
	}
	s.write(overHTTP(push))
	s.write(overHTTP(native.Push{Stack: "q", Values: values("leased")}))
	s.write(overHTTP(reserveMany(1, "q")))
	s.write(overHTTP(native.Push{Stack: "q", Values: values("later"), DelayMs: 50}))
	s.pass(200)
	s.wantItems("q", "later leased", 0)
	if q := s.Traits().Queues(); q.Waiting != keyspace.MaxDelivered+1 ||
		q.Delayed != 2*keyspace.MaxDelivered+1 || q.Lateness.SumMs != 199*(q.Waiting-2)+150 {
		t.Fatalf("after one entry the totals are %+v", q)
	}
	for s.Due() != 0 {
		s.pass(0)
	}
	all := s.write(overHTTP(native.Pop{Stack: "bulk", End: keyspace.Bottom, Count: native.MaxValues}))
	if !slices.EqualFunc(all.Values, push.Values, bytes.Equal) {
		t.Error("the items are not in the order of their push")
	}
}

func TestDelayedItemsFollowTheirStack(t *testing.T) {
	for _, end := range []any{
		redis.Flush{}, native.DeleteKey{Key: "r"}, redis.SetKey{Key: "r"},
		redis.Expire{Name: "r", Expiry: redis.Expiry{Mode: redis.After, Ms: 1}},
	} {
		s, push := newJobStore(t), overRedis(native.Push{Stack: "q", Values: values("1")})
		s.write(push)
		s.write(overHTTP(native.Push{Stack: "q", Values: valuesOf(1000, 1), DelayMs: 50}))
		s.write(overRedis(native.Pop{Stack: "q", Count: 1}))
		s.wantItems("q", "", 1000)
		s.write(push)
		s.write(overRedis(redis.Rename{From: "q", To: "r"}))
		s.wantItems("r", "1", 1000)
		s.write(overRedis(end))
		if s.pass(1); s.Due() != 0 || s.Bytes() > 100 || s.Traits().Queues().Delayed != 0 {
			t.Errorf("%T leaves %d bytes, and something due at %d", end, s.Bytes(), s.Due())
		}
	}
}

func TestDelayedPagesAcrossClockCorrections(t *testing.T) {
	s, seen := newJobStore(t), map[uint64]int{}
	s.write(overHTTP(native.Push{Stack: "q", Values: valuesOf(5, 1), DelayMs: 1000}))
	s.write(overHTTP(native.Push{Stack: "q", Values: valuesOf(5, 1), At: s.ctx.Now + 1001}))
	for q := (native.ListDelayed{Stack: "q", Limit: 2}); q.After != "" || len(seen) == 0; {
		r := s.read(q)
		for _, row := range r.Rows() {
			if seen[row.Number]++; seen[row.Number] > 1 {
				t.Fatalf("item %d is listed twice", row.Number)
			}
		}
		q.After, s.ctx.Now = r.Next, s.ctx.Now+5
		s.pass(0)
	}
	if len(seen) != 10 {
		t.Errorf("%d of 10 items are listed", len(seen))
	}
}

func TestBackoffDoublesUpToItsCap(t *testing.T) {
	s, reserve := newJobStore(t), reserveMany(100, "q")
	reserve.Each.Backoff, reserve.Each.MaxDeliveries = keyspace.Backoff{Ms: 1000, MaxMs: 5000}, 5
	s.write(overHTTP(native.Push{Stack: "q", Values: valuesOf(100, 1)}))
	fail := func() { // half by a nack, and half by expiry
		rows := s.write(overHTTP(reserve)).Page.Rows
		s.Store = restored(t, s.Snapshot())
		for _, row := range rows[:50] {
			s.write(overHTTP(native.Extend{Ack: native.Ack{Stack: "q", Lease: row.Number}, LeaseMs: 200}))
		}
		s.pass(100)
		for _, row := range rows[:50] {
			s.write(overHTTP(native.Nack{Stack: "q", Lease: row.Number}))
		}
	}
	for _, whole := range []uint64{1000, 2000, 4000, 5000} {
		fail()
		rows := s.read(native.ListDelayed{Stack: "q"}).Page.Rows
		first, last := rows[0].Expires-s.ctx.LogTime, rows[99].Expires-s.ctx.LogTime
		if first < whole/2 || last > whole || last-first < whole/3 {
			t.Fatalf("a backoff of %d ms takes %d to %d ms", whole, first, last)
		}
		s.pass(whole + 1)
	}
	if fail(); s.Traits().Queues().Dead != 100 {
		t.Errorf("after the last delivery the totals are %+v", s.Traits().Queues())
	}
}

func TestReserveManyIDsRiseAndUncountedItemsKeepTheirOrder(t *testing.T) {
	s, one := newJobStore(t), native.Reserve{Stack: "q", End: keyspace.Bottom, LeaseMs: 1}
	s.write(overHTTP(native.Push{Stack: "q", Values: values("1", "2", "3", "4", "5")}))
	s.write(txnOf(reserveMany(2, "q"), native.Ack{Stack: "q", Lease: 1})) // it is rolled back
	s.write(txnOf(one, reserveMany(2, "q"), reserveMany(1, "q")))
	s.write(txnOf(native.Push{Stack: "other", Values: values("x"), DelayMs: 1}, one))
	var nacks []native.Command
	for i, row := range s.read(native.ListLeases{Stack: "q"}).Page.Rows {
		nacks = append(nacks, native.Nack{Stack: "q", Lease: row.Number, Uncounted: true})
		if string(row.Value) != fmt.Sprint(i+1) {
			t.Fatalf("lease %d in the order of IDs has the item %s", i+1, row.Value)
		}
	}
	s.write(txnOf(nacks...))
	s.Store = restored(t, s.Snapshot())
	s.wantItems("q", "5 4 3 2 1", 0)
}

func TestReserveManyBoundsItsReply(t *testing.T) {
	slow.Long(t)
	s := newJobStore(t)
	s.write(overHTTP(native.Push{Stack: "q", Values: valuesOf(20, 1<<20)}))
	rows := s.write(overHTTP(reserveMany(20, "q"))).Page.Rows
	if q := s.Traits().Queues(); len(rows) != 15 || q.Reserved != 15 {
		t.Errorf("the reply has %d items, and %d are reserved", len(rows), q.Reserved)
	}
}

func TestDelayTiesOfBothClocksKeepTheOrderOfPushes(t *testing.T) {
	s := newCurrentStore(t)
	for i := range 4 {
		push := native.Push{Stack: "q", Values: values(fmt.Sprint(i)), DelayMs: 100}
		if i%2 == 1 {
			push = native.Push{Stack: "q", Values: push.Values, At: s.ctx.Now + 100}
		}
		s.request(push)
	}
	s.request(native.Push{Stack: "q", Values: values("now"), At: s.ctx.Now})
	s.wantItems("q", "now", 4)
	s.pass(101)
	s.wantItems("q", "3 2 1 0 now", 0)
}

func TestDelayLeavesAStackAloneUntilItIsDue(t *testing.T) {
	s := newCurrentStore(t)
	s.request(native.Push{Stack: "due", Values: values("v"), DelayMs: 10})
	s.request(native.Push{Stack: "later", Values: values("v"), DelayMs: 11})
	before := s.ctx.Op
	s.pass(11)
	for name, want := range map[string]execution.Code{
		"due": execution.RevisionMismatch, "later": execution.OK,
	} {
		watching := dispatch.Exec{Watched: []redis.Watch{{Name: name, Op: before}}}
		if got := s.do(watching).Code; got != want {
			t.Errorf("a transaction that watches %q has the code %d, want %d", name, got, want)
		}
	}
}

func TestDelayBoundsTheBytesOfAnEntry(t *testing.T) {
	s := newCurrentStore(t)
	for _, stack := range []string{"a", "b"} {
		s.request(native.Push{Stack: stack, Values: valuesOf(3, 1<<20), DelayMs: 1})
	}
	s.pass(2)
	if got := s.read(native.ListStacks{}).Stacks; got[0].Size != 2 || got[1].Size != 2 {
		t.Errorf("after one entry the stacks are %+v, want 2 MiB in each", got)
	}
}
