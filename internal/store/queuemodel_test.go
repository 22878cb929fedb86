package store_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var modelStacks = []string{"a", "b", "a.dead", "b.dead", "a.dead.dead"}

// queueRun is a modelRun that draws all operations of queues, and also checks offers and totals.
type queueRun struct {
	modelRun
	leases []uint64 // the IDs that the stack "a" has given out, also those that have ended

	hasLimits bool // commands also set limits
}

func (r *queueRun) drawCommand() native.Command {
	name, end := oneOf(r.Rand, "a", "a", "b"), keyspace.End(r.IntN(2))
	recent := r.leases[max(0, len(r.leases)-4):]
	lease := native.Ack{Stack: "a", Lease: oneOf(r.Rand, recent...)}
	if r.hasLimits && r.IntN(12) == 0 {
		return r.drawSetLimit(name)
	}
	c := drawJobCommand(r.Rand, r.Store)
	switch r.IntN(16) {
	case 0, 1:
		c = lease
	case 2:
		c = oneOf[native.Command](r.Rand, native.Extend{Ack: lease, LeaseMs: 100}, nackOf(lease))
	case 3:
		c = native.Push{Stack: name, End: end, Values: values("t"), At: r.ctx.Now + 100*r.Uint64N(3)}
	case 4:
		c = native.Pop{Stack: name, End: end, Count: 1 + r.Uint64N(2)}
	case 5:
		backoff := keyspace.Backoff{Ms: 100 * r.Uint64N(2), MaxMs: 200 * r.Uint64N(2)}
		c = native.Reserve{Stack: name, End: end, LeaseMs: 100, Backoff: backoff}
	}
	if r.IntN(2) == 0 {
		return c
	}
	return withUniqueFields(r.Rand, r.ctx.Version, c)
}

func (r *queueRun) drawWrite() []byte {
	name := oneOf(r.Rand, modelStacks[:3]...)
	switch n := r.IntN(60); {
	case n == 0:
		return overHTTP(native.DeleteStack{Stack: name})
	case n < 8:
		return forVersion(r.ctx.Version, txnOf(r.drawCommand(), r.drawCommand(), r.drawCommand()))
	case n >= 16 || r.ctx.Version < api.RedisSince:
		return forVersion(r.ctx.Version, overHTTP(r.drawCommand()))
	case n < 12:
		return overRedis(r.drawEdit(name, 2))
	}
	return overRedis(oneOf[any](r.Rand,
		redis.Rename{From: name, To: oneOf(r.Rand, modelStacks[:3]...)},
		redis.Expire{Name: name, Expiry: redis.Expiry{Mode: redis.After, Ms: 1000}},
		native.Push{Stack: name, Values: values("r")}, native.Pop{Stack: name, Count: 9}))
}

// available returns for each stack how many items a pop can take, and how many a reserve can.
func (r *queueRun) available() map[string][2]int {
	counts := map[string][2]int{}
	for _, name := range modelStacks {
		stack := r.m.Stack(r.ctx.Index, name)
		counts[name] = [2]int{int(stack.Size()), int(stack.Reservable(r.ctx.LogTime))}
	}
	return counts
}

// checkOffers calls change. Requests may be waiting on a stack that had no item for them, so the
// offers must cover all the items that it has afterwards.
func (r *queueRun) checkOffers(change func()) {
	before := r.available()
	change()
	offered := map[string][2]int{}
	for _, offer := range r.outcome.Offers {
		room := offer.Count
		if offer.Limited {
			room = offer.Room
		}
		sums := offered[offer.Name]
		offered[offer.Name] = [2]int{sums[0] + offer.Count, sums[1] + room}
		if stack := r.m.Stack(r.ctx.Index, offer.Name); stack != nil && offer.Paused != stack.Paused {
			r.t.Fatalf("entry %d has the offer %+v", r.ctx.Index, offer)
		}
	}
	for name, counts := range r.available() {
		for i, count := range counts {
			if before[name][i] == 0 && offered[name][i] < count {
				r.t.Fatalf("entry %d offers %v of the %v items of %s to pops and reserves",
					r.ctx.Index, offered[name], counts, name)
			}
		}
	}
}

// recordLeases adds the new leases of the stack "a" to r.leases.
func (r *queueRun) recordLeases() {
	for id := range r.Editor().Leases("a", r.leases[len(r.leases)-1]+1) {
		r.leases = append(r.leases, id)
	}
}

func (r *queueRun) checkTotals() {
	got := r.Traits().Queues()
	want := api.QueueStats{Known: true, Lateness: got.Lateness}
	for name, thing := range everyThing(r.m, r.ctx.Index) {
		stack := thing.(*model.Stack)
		want.Reserved += uint64(len(stack.Leases))
		want.Delayed += uint64(len(stack.Delayed))
		if strings.HasSuffix(name, keyspace.DeadSuffix) {
			want.Dead += uint64(len(stack.Items))
		} else {
			want.Waiting += uint64(len(stack.Items))
		}
	}
	if got != want {
		r.t.Fatalf("after entry %d the totals are %+v, want %+v", r.ctx.Index, got, want)
	}
}

func (r *queueRun) checkWaits(name string) {
	for _, c := range []native.Command{
		native.Pop{Stack: name, Count: 1}, native.Reserve{Stack: name, LeaseMs: 1},
		reserveMany(1, "b", name),
	} {
		if got := r.MustWait(overHTTP(c)); got != r.m.MustWait(overHTTP(c)) {
			r.t.Fatalf("after entry %d, %T%+[2]v waits: %t", r.ctx.Index, c, got)
		}
	}
}

// TestQueuesFollowTheModel begins at the first cluster version with leases, and ends at the current
// one. It has transactions, ended leases, both clocks, and pages of every listing.
func TestQueuesFollowTheModel(t *testing.T) {
	slow.Long(t)
	eachModelRun(t, func(run modelRun) {
		r := &queueRun{modelRun: run, leases: []uint64{1}}
		leases := native.ListLeases{Stack: "a", Limit: 2}
		delayed := native.ListDelayed{Stack: "a", Limit: 2}
		versions := map[int]uint64{0: api.KeysSince, 100: api.JobsSince, 140: api.ClusterVersion}
		for i := range 600 {
			if version, found := versions[i]; found {
				r.ctx.Version = version
			}
			r.checkOffers(func() { r.begin(oneOf[uint64](r.Rand, 0, 0, 1, 100), i == 120) })
			r.checkOffers(func() { r.apply(r.drawWrite()) })
			r.recordLeases()
			name := oneOf(r.Rand, modelStacks[:3]...)
			r.checkTotals()
			r.checkWaits(name)
			r.compare(native.Browse{})
			r.compare(native.GetStack{Stack: name, WithTop: true})
			r.compare(native.Items{
				Stack: name, End: keyspace.End(r.IntN(2)), Offset: r.Uint64N(3), Limit: r.Uint64N(4),
			})
			leases.After = r.compare(leases).Next
			delayed.After = r.compare(delayed).Next
			if i >= 140 {
				r.compare(native.ListQueues{})
				r.compare(native.ListDead{Stack: name, Newest: r.IntN(2) == 0})
			}
		}
	})
}

// Before cluster version 4, the deliveries of a returned item are in a row under its position.
// That row must follow the item through each command of a later version.
func TestQueuesOfVersion3KeepTheirDeliveries(t *testing.T) {
	slow.Long(t)
	for seed := range uint64(40) {
		r := modelRun{rand.New(rand.NewPCG(seed, 0)), newJobStore(t), model.NewStore()}
		r.ctx.Version = api.KeysSince
		r.begin(1, false)
		push := native.Push{Stack: "a"}
		for i := range 24 {
			push.Values = append(push.Values, fmt.Append(nil, i))
		}
		r.apply(overHTTP(push))
		for range 8 {
			r.apply(overHTTP(native.Reserve{Stack: "a", End: keyspace.End(r.IntN(2)), LeaseMs: 1}))
		}
		r.begin(1, false)
		r.ctx.Version = api.JobsSince
		r.begin(1, seed%2 == 0)
		for range 3 {
			r.apply(overRedis(r.drawEdit("a", 4)))
		}
		r.apply(overRedis(redis.Rename{From: "a", To: oneOf(r.Rand, "a", "b")}))
		compareContent(t, &r.ctx, restored(t, r.Snapshot()), r.m)
		r.apply(overHTTP(reserveMany(50, "a", "b", "a.dead")))
	}
}
