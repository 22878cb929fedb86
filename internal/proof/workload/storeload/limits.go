package storeload

import (
	"fmt"
	"iter"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// operationsOf returns the operations of the HTTP API that the clients of a run use.
func operationsOf(c workload.Config) []*execution.Operation {
	return slices.DeleteFunc(slices.Clone(native.Operations.All), func(o *execution.Operation) bool {
		return o.Name == "limit" && !c.Limits || o.Name == "groups" && !c.JobGroups
	})
}

// rates are the rate limits that clients set. Each is about as high as the rate at which clients
// reserve, or lower. Their buckets hold one to three tokens, and most intervals between two tokens
// are not whole milliseconds.
var rates = []keyspace.Limit{
	{}, {}, {Rate: 1, PerMs: 700}, {Rate: 3, PerMs: 1000}, {Rate: 7, PerMs: 100},
	{Rate: 10, PerMs: 3001}, {Rate: 10, PerMs: 3001}, {Rate: 21, PerMs: 6000},
}

// limitOf returns the limit that a stack had after an entry.
func (s *Store) limitOf(index uint64, stack string) keyspace.Limit {
	if k := s.Model.Stack(index, stack); k != nil {
		return k.Limit
	}
	return keyspace.Limit{}
}

// drawLimit draws the next limit of a stack. It often leaves the rate unchanged, so that the stack
// keeps its token bucket.
func (s *Store) drawLimit(stack string) keyspace.Limit {
	if s.Below(8) == 0 {
		return keyspace.Limit{}
	}
	limit := s.limitOf(s.log.Index, stack)
	if limit.Rate == 0 || s.Below(2) == 0 {
		limit = pick(s, rates...)
	}
	limit.Concurrency = pick(s, uint64(0), 0, 1, 1, 2, 4)
	return limit
}

// drawLimitTxn draws a transaction that changes a limit between two other steps. If a step finds
// its lease lost, the transaction fails, and must undo its limit and its deliveries.
func (s *Store) drawLimitTxn(stack string) []byte {
	var txn native.Txn
	before := pick(s, "push", "reserve", "reserveMany")
	after := pick(s, "reserve", "reserveMany", "ack", "nack")
	for _, do := range []string{before, "limit", after} {
		encoded := s.encode(native.Operations.Named(do), stack)
		txn.Then = append(txn.Then, native.Step{Do: do, Encoded: encoded})
	}
	return native.EncodeCommand(nil, txn)
}

// drawRenameOrDelete draws a RENAME that moves a limit onto the stack for which clients wait, or
// off it. Less often it draws a DEL of that stack, which keeps the limit.
func (s *Store) drawRenameOrDelete(queue string) []byte {
	if s.Below(4) == 0 {
		return dispatch.Operations.Encode(nil, redis.Delete{Keys: [][]byte{[]byte(s.Names[0])}})
	}
	rename := redis.Rename{From: queue, To: s.Names[0]}
	if s.Model.Stack(s.log.Index, s.Names[0]) != nil && s.Below(2) == 0 {
		rename = redis.Rename{From: s.Names[0], To: queue}
	}
	return dispatch.Operations.Encode(nil, rename)
}

// newDeliveries yields the deliveries of limited stacks in the last entry, with each stack's name.
func (s *Store) newDeliveries() iter.Seq2[string, *model.LimitEvent] {
	return func(yield func(string, *model.LimitEvent) bool) {
		for name, k := range s.stacks() {
			for e := k.LastEvent; e != nil && e.Index == s.log.Index; e = e.Previous {
				if e.IsDelivery && !yield(name, e) {
					return
				}
			}
		}
	}
}

func (s *Store) CheckLimits() (concurrency, rate error) {
	for name, e := range s.newDeliveries() {
		limit := e.Limit
		if limit.Concurrency > 0 && e.OpenLeases > limit.Concurrency {
			concurrency = fmt.Errorf("a reserve raises the open leases of %q to %d, above its limit of %d",
				name, e.OpenLeases, limit.Concurrency)
		}
		if limit.Rate == 0 {
			continue
		}
		count := deliveriesInPeriod(e)
		if count > limit.Rate {
			rate = fmt.Errorf("%q has %d deliveries in the %d ms up to log time %d, above its rate of %d",
				name, count, limit.PerMs, e.LogTime, limit.Rate)
		}
		s.reachIf(count == limit.Rate && count >= 10, workload.RateExhausted)
	}
	return concurrency, rate
}

// deliveriesInPeriod counts a stack's deliveries that lie less than one period of its rate limit
// before last, including last itself. It omits deliveries from before the latest change of the
// rate.
func deliveriesInPeriod(last *model.LimitEvent) (count uint64) {
	rate := last.Limit
	for e := last; e != nil && last.LogTime-e.LogTime < rate.PerMs; e = e.Previous {
		if e.Limit.Rate != rate.Rate || e.Limit.PerMs != rate.PerMs {
			break
		}
		if e.IsDelivery {
			count++
		}
	}
	return count
}

// markLimits counts the marks for a command that has changed a limit, or that a limit has held
// back.
func (s *Store) markLimits(command []byte, result *api.Result) {
	if !s.Limits {
		return
	}
	o := store.WriteOf(command)
	a, err := o.Decode(command)
	r, _ := execution.DecodeReply(result.Reply) // a refusal has no reply
	isDone := result.Outcome == api.Applied && !result.Replayed && r.Code == execution.OK
	if err != nil || !isDone && result.Code != api.CodeMustWait {
		return
	}
	switch c := o.Value(a).(type) {
	case native.SetLimit:
		s.markSetLimit(c)
	case native.Txn:
		setsLimit := func(step native.Step) bool { return step.Do == "limit" }
		s.reachIf(isDone && slices.ContainsFunc(c.Steps(r.Txn.Held), setsLimit), workload.LimitInTxn)
	case redis.Rename:
		s.reachIf(c.From != c.To && s.limitOf(s.log.Index, c.To).IsSet(), workload.LimitRenamed)
	case native.Reserve:
		if r.Lease == 0 {
			s.markHeldBack(c.Stack)
		}
	}
}

func (s *Store) markSetLimit(c native.SetLimit) {
	was, now := s.limitOf(s.log.Index-1, c.Stack), c.Limit
	k := s.Model.Stack(s.log.Index, c.Stack)
	isSameRate := was.Rate == now.Rate && was.PerMs == now.PerMs
	isRateChanged := was.Rate > 0 && now.Rate > 0 && !isSameRate
	inherits := isRateChanged && s.log.Version >= api.InheritTokensSince
	s.reachIf(now.IsSet(), workload.LimitSet)
	s.reachIf(was.IsSet() && !now.IsSet(), workload.LimitRemoved)
	s.reachIf(isRateChanged, workload.RateChanged)
	s.reachIf(inherits && k.ThrottledUntil(s.log.LogTime) > 0, workload.RateInherited)
	s.reachIf(isSameRate && k.ThrottledUntil(s.log.LogTime) > 0, workload.RateKept)
	s.reachIf(now.Concurrency > 0 && k != nil && uint64(len(k.Leases)) > now.Concurrency,
		workload.LimitBelowLeases)
}

// markHeldBack counts the mark for the reason why a reserve got no item from a stack that has
// items.
func (s *Store) markHeldBack(stack string) {
	k := s.Model.Stack(s.log.Index, stack)
	if k.Size() == 0 {
		return
	}
	if k.Paused {
		s.reachIf(k.Limit.IsSet(), workload.LimitPaused)
		return
	}
	places := k.Limit.Concurrency
	s.reachIf(places > 0 && uint64(len(k.Leases)) >= places, workload.HeldByLeases)
	s.reachIf(k.ThrottledUntil(s.log.LogTime) > 0, workload.HeldByRate)
}
