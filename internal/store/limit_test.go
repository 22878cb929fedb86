package store_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var hourly = keyspace.Limit{Rate: 1, PerMs: 3_600_000}

// limitRig is a store whose stack "q" has a limit.
type limitRig struct {
	jobStore
	leases []uint64 // the open leases, oldest first
	offers []statemachine.Offer
}

func newLimitRig(t *testing.T, limit keyspace.Limit) *limitRig {
	r := &limitRig{jobStore: newCurrentStore(t)}
	r.request(native.SetLimit{Stack: "q", Limit: limit})
	return r
}

// play executes steps such as "push 3", and keeps the offers of the last step.
func (r *limitRig) play(story string) {
	for step := range strings.SplitSeq(story, ", ") {
		var verb string
		var n uint64
		fmt.Sscan(step, &verb, &n)
		if verb == "pass" {
			r.ctx.LogTime += n
			r.offers = r.Expire(&r.ctx).Offers
			continue
		}
		reply := r.request(r.command(verb, n))
		for _, row := range reply.Rows() {
			r.leases = append(r.leases, row.Number)
		}
		r.offers = r.outcome.Offers
	}
}

func (r *limitRig) command(verb string, n uint64) native.Command {
	var lease uint64
	if verb == "ack" || verb == "nack" || verb == "refill" {
		lease = r.leases[0]
		r.leases = r.leases[1:]
	}
	reserve := native.ReserveMany{
		Stacks: []string{"q"}, Count: max(n, 1), Each: native.Reserve{LeaseMs: 10_000},
	}
	ack := native.Ack{Stack: "q", Lease: lease}
	step := func(c native.Command) native.Step {
		return native.Step{Do: native.Operations.Of(c).Name, Encoded: overHTTP(c)}
	}
	return map[string]native.Command{
		"push":    native.Push{Stack: "q", Values: valuesOf(int(n), 1)},
		"delay":   native.Push{Stack: "q", Values: valuesOf(1, 1), DelayMs: n},
		"pop":     native.Pop{Stack: "q", Count: n},
		"reserve": reserve,
		"ack":     ack,
		"nack":    native.Nack{Stack: "q", Lease: lease, DelayMs: n},
		"refill":  native.Txn{Then: []native.Step{step(ack), step(reserve)}},
		"fail":    native.Txn{Then: []native.Step{step(reserve), step(ack)}},
		"pause":   native.Pause{CreateStack: native.CreateStack{Stack: "q"}},
		"resume":  native.Resume{CreateStack: native.CreateStack{Stack: "q"}},
		"allow":   native.SetLimit{Stack: "q", Limit: keyspace.Limit{Concurrency: n}},
	}[verb]
}

// woken returns how many pops and reserves the last step would wake.
func (r *limitRig) woken() (pops, reserves int) {
	for _, o := range r.offers {
		pops += o.Count
		if o.Limited {
			reserves += o.Room
		} else if !o.Paused {
			reserves += o.Count
		}
	}
	return pops, reserves
}

// mustWait reports whether a reserve must wait, after a query has moved the node's clock by a day.
func (r *limitRig) mustWait() bool {
	later := r.ctx
	later.LogTime += keyspace.MaxPerMs
	r.Query(&later, native.EncodeQuery(nil, native.GetStack{Stack: "q"}))
	return r.MustWait(overHTTP(native.Reserve{Stack: "q", LeaseMs: 1}))
}

func TestLimitWakesAsManyReservesAsItHasRoomFor(t *testing.T) {
	two := keyspace.Limit{Concurrency: 2}
	tenASecond := keyspace.Limit{Rate: 10, PerMs: 900} // two at once, and then one in 100 ms
	for _, c := range []struct {
		limit          keyspace.Limit
		story          string
		pops, reserves int
		mustWait       bool
	}{
		{two, "push 5", 5, 2, false},
		{two, "push 1, push 5", 5, 1, false},
		{two, "push 2, push 5", 5, 0, false},
		{two, "push 2, reserve 2, push 5", 5, 0, true},
		{two, "push 5, reserve 5, ack", 0, 1, false},
		{two, "push 3, reserve 5, ack, ack", 0, 0, false},
		{two, "push 2, reserve 5, ack", 0, 0, true},
		{two, "push 5, reserve 5, refill", 0, 0, true},
		{two, "push 2, reserve 5, nack", 1, 1, false},
		{two, "push 5, reserve 5, nack 50", 0, 1, false},
		{two, "push 5, reserve 5, pass 10000", 2, 2, false},
		{two, "delay 5, delay 5, delay 5, pass 6", 3, 2, false},
		{two, "push 5, reserve 5, pause, ack", 0, 0, true},
		{two, "push 5, reserve 1, pause, resume", 4, 1, false},
		{two, "push 5, pause, allow 3", 5, 0, true},
		{two, "push 5, reserve 5, allow 3", 3, 1, false},
		{two, "push 5, reserve 5, allow 1, ack", 0, 0, true},
		{two, "push 5, reserve 5, allow 0", 3, 3, false},
		{two, "push 5, allow 2", 0, 0, false},
		{tenASecond, "push 5, reserve 5, ack", 0, 0, true},
		{tenASecond, "push 5, reserve 5, pass 99", 0, 0, true},
		{tenASecond, "push 5, reserve 5, pass 100", 0, 1, false},
		{tenASecond, "push 5, reserve 5, pass 5000", 0, 2, false},
		{tenASecond, "push 5, reserve 5, pass 100, pass 100, reserve 1", 0, 1, false},
		{tenASecond, "push 2, reserve 5, pass 99, push 5", 5, 0, true},
		{tenASecond, "push 2, reserve 5, pass 200, push 5", 5, 2, false},
		{hourly, "push 2, fail", 0, 0, false},
		{hourly, "push 1, reserve 1, nack", 1, 0, true},
	} {
		r := newLimitRig(t, c.limit)
		r.play(c.story)
		if pops, reserves := r.woken(); pops != c.pops || reserves != c.reserves {
			t.Errorf("%s: wakes %d pops and %d reserves, want %d and %d", c.story, pops, reserves,
				c.pops, c.reserves)
		}
		due := r.Due()
		for range 2 {
			if r.mustWait() != c.mustWait || r.Due() != due {
				t.Errorf("%s: must wait: %t, due at %d, want %t and %d", c.story, r.mustWait(), r.Due(),
					c.mustWait, due)
			}
			r.Store = restored(t, r.Snapshot())
		}
	}
}

func TestLimitHasATimerOnlyWhileItHoldsAnItemBack(t *testing.T) {
	for story, hasTimer := range map[string]bool{
		"push 2":                             false,
		"push 1, reserve 1, ack":             false,
		"push 2, reserve 1, ack":             true,
		"push 2, reserve 1, ack, pop 1":      false,
		"push 1, reserve 1, ack, push 1":     true,
		"push 2, reserve 1, ack, allow 1":    false,
		"push 2, reserve, ack, pass 3600000": false,
	} {
		r := newLimitRig(t, hourly)
		var want uint64
		if hasTimer {
			want = r.ctx.LogTime + hourly.PerMs
		}
		r.play(story)
		if until := r.firstQueue().ThrottledUntil; r.Due() != want || until != want {
			t.Errorf("%s: due at %d, and throttled until %d, want %d", story, r.Due(), until, want)
		}
	}
}

func TestLimitKeepsAnEmptyBucketWhenItChanges(t *testing.T) {
	for _, c := range []struct {
		limit             keyspace.Limit
		mustWait, atOlder bool
	}{
		{hourly, true, true},
		{keyspace.Limit{Concurrency: 9, Rate: 1, PerMs: hourly.PerMs}, true, true},
		{keyspace.Limit{Rate: 2, PerMs: hourly.PerMs}, true, false},
		{keyspace.Limit{Rate: 1, PerMs: 1000}, true, false},
		{keyspace.Limit{Concurrency: 9}, false, false},
	} {
		for version, mustWait := range map[uint64]bool{
			api.InheritTokensSince: c.mustWait, api.InheritTokensSince - 1: c.atOlder,
		} {
			r := newLimitRig(t, hourly)
			r.ctx.Version = version
			r.play("push 2, reserve 1")
			r.request(native.SetLimit{Stack: "q", Limit: c.limit})
			if r.mustWait() != mustWait {
				t.Errorf("%+v at version %d: must wait: %t", c.limit, version, !mustWait)
			}
		}
	}
}

func TestLimitInheritsTheTokensThatFit(t *testing.T) {
	const day = keyspace.MaxPerMs
	daily := func(rate uint64) keyspace.Limit { return keyspace.Limit{Rate: rate, PerMs: day} }
	for _, c := range []struct {
		first      keyspace.Limit
		story      string
		later      []keyspace.Limit
		deliveries int // after all changes together
	}{
		{daily(1000), "reserve 200", []keyspace.Limit{daily(900), daily(800), daily(500)}, 0},
		{daily(1000), "reserve 200", []keyspace.Limit{daily(keyspace.MaxLimit)}, 0},
		{daily(1000), "reserve 91", []keyspace.Limit{daily(500), daily(2000)}, 10},
		{daily(1000), "reserve 1", []keyspace.Limit{daily(100)}, 11},
		{daily(100), "reserve 1", []keyspace.Limit{{Rate: 1000, PerMs: 1}}, 10},
		{daily(keyspace.MaxLimit), "reserve 1", []keyspace.Limit{daily(999_999)}, 200},
		// The older rate has brought back one token in 96 s, although no entry has refilled its bucket.
		{daily(1000), "reserve 100, pass 200000", []keyspace.Limit{daily(500)}, 3},
		{keyspace.Limit{Concurrency: 500}, "reserve 200", []keyspace.Limit{daily(100)}, 11},
		{daily(1000), "reserve 200", []keyspace.Limit{{}, daily(100)}, 11},
	} {
		r := newLimitRig(t, c.first)
		r.play("push 900, " + c.story)
		before := len(r.leases)
		for _, limit := range c.later {
			r.request(native.SetLimit{Stack: "q", Limit: limit})
			r.Store = restored(t, r.Snapshot())
			if limit.IsSet() {
				r.play("reserve 200")
			}
		}
		if got := len(r.leases) - before; got != c.deliveries {
			t.Errorf("%+v: got %d deliveries", c, got)
		}
	}
}

// The time of a bucket's last refill is in the state's hash, so a limit without a rate has none.
func TestLimitWithoutARateInheritsNothing(t *testing.T) {
	var hashes []uint64
	for _, version := range []uint64{api.InheritTokensSince - 1, api.InheritTokensSince} {
		r := newLimitRig(t, hourly)
		r.ctx.Version = version
		r.play("push 2, reserve 1, pass 5, allow 3")
		hashes = append(hashes, r.Hash())
	}
	if hashes[0] != hashes[1] {
		t.Errorf("the hashes are %x", hashes)
	}
}

// Hosts that disagree about a rate may change it more often than a token arrives.
func TestLimitInheritsTheFractionOfAToken(t *testing.T) {
	r := newLimitRig(t, keyspace.Limit{Rate: 1, PerMs: 1000})
	r.play("push 2, reserve 1, pass 750")
	r.request(native.SetLimit{Stack: "q", Limit: keyspace.Limit{Rate: 1, PerMs: 2000}})
	if got, want := r.Due(), r.ctx.LogTime+500; got != want {
		t.Errorf("the next token is due at %d, want %d", got, want)
	}
}

func TestLimitLivesAndEndsWithItsStack(t *testing.T) {
	s := newCurrentStore(t)
	s.call("lpush p a b")
	s.request(native.SetLimit{Stack: "p", Limit: hourly})
	s.request(native.Ack{Stack: "p", Lease: s.request(native.Reserve{Stack: "p", LeaseMs: 9}).Lease})
	s.call("rename p q")
	if row := s.firstQueue(); row.Limit != hourly || s.Due() != s.ctx.LogTime+hourly.PerMs {
		t.Errorf("after a rename, the queue is %+v, and due at %d", row, s.Due())
	}
	s.call("lpop q")
	if got := s.request(native.GetStack{Stack: "q"}); got.Limit != hourly {
		t.Errorf("after Redis has emptied the stack: %+v", got)
	}
	for _, end := range []string{"del q; set q v; del q", "flushall"} {
		s.request(native.SetLimit{Stack: "q", Limit: hourly})
		s.call("lpush q a b")
		s.request(native.Reserve{Stack: "q", LeaseMs: 9})
		s.call(end)
		if s.Due() != 0 || s.Bytes() != 0 {
			t.Errorf("after %s: due at %d, with %d bytes", end, s.Due(), s.Bytes())
		}
		restored(t, s.Snapshot())
	}
}

func TestLimitAtTheQuotaIsRefusedOnlyForANewStack(t *testing.T) {
	s := newCurrentStore(t)
	s.request(native.Push{Stack: "q", Values: valuesOf(2, 16)})
	s.ctx.Settings.MaxDataBytes = 1
	for _, c := range []native.Command{
		native.SetLimit{Stack: "q", Limit: hourly}, native.Reserve{Stack: "q", LeaseMs: 9},
		native.SetLimit{Stack: "q"}, native.SetLimit{Stack: "new"},
	} {
		if !s.accepts(overHTTP(c)) {
			t.Errorf("%+v is refused", c)
		}
	}
	if s.accepts(overHTTP(native.SetLimit{Stack: "new", Limit: hourly})) {
		t.Error("a limit creates a stack")
	}
}

func TestLimitRefillsABoundedNumberOfStacksInAnEntry(t *testing.T) {
	s := newCurrentStore(t)
	for i := range keyspace.MaxExpired + 1 {
		name := fmt.Sprint(i)
		s.request(native.SetLimit{Stack: name, Limit: hourly})
		s.request(native.Push{Stack: name, Values: values("a", "b")})
		s.request(native.Reserve{Stack: name, LeaseMs: 2 * hourly.PerMs})
	}
	s.ctx.LogTime += hourly.PerMs
	for _, want := range []int{keyspace.MaxExpired, 1, 0} {
		if got := len(s.Expire(&s.ctx).Offers); got != want {
			t.Errorf("%d stacks are refilled, want %d", got, want)
		}
	}
}

func TestImportOfALimitIsValidated(t *testing.T) {
	for _, c := range []struct {
		version  uint64
		database byte
		limit    keyspace.Limit
		want     execution.Code
	}{
		{api.LimitsSince, 0, hourly, execution.OK},
		{api.LimitsSince - 1, 0, hourly, execution.BadRequest},
		{api.LimitsSince, 1, hourly, execution.BadRequest},
		{api.LimitsSince, 0, keyspace.Limit{}, execution.BadRequest},
		{api.LimitsSince, 0, keyspace.Limit{Rate: 1}, execution.BadRequest},
		{api.LimitsSince, 0, keyspace.Limit{Concurrency: keyspace.MaxLimit + 1}, execution.BadRequest},
		{api.LimitsSince, 0, keyspace.Limit{Rate: 1, PerMs: keyspace.MaxPerMs + 1}, execution.BadRequest},
	} {
		s, b := newCurrentStore(t), importItem(1, 0, 0)
		s.ctx.Version = c.version
		b.Parts = []byte{c.database, 1, 'q', 0, byte(keyspace.Stack), 0, 0}
		b.Parts = append(codec.AppendBytes(b.Parts, codec.Encode(nil, &c.limit)), 0, 0)
		if got := s.write(importer.Write.Encode(nil, &b)).Code; got != c.want {
			t.Errorf("%+v: code %d", c, got)
		}
	}
}
