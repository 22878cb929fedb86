package model

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Lease is an item that was given out.
type Lease struct {
	Item
	Number uint64 // the op that gave it out
	Ends   uint64 // log time
	Most   uint64 // deliveries; 0: there is no limit
}

func (s *Stack) reserve(c native.Reserve, ctx *statemachine.Context) (*Stack, execution.Reply) {
	switch _, again := s.find(ctx.Op); {
	case again:
		return s, execution.Reply{Code: execution.BadRequest}
	case s.Size() == 0:
		return s, execution.Reply{}
	}
	now := s.clone()
	place := s.Bottom
	if c.End == keyspace.Top {
		place--
		for _, item := range s.Items {
			place += item.positions()
		}
	}
	l := Lease{
		Item: now.take(c.End), Number: ctx.Op, Ends: ctx.LogTime + min(c.LeaseMs, 1<<62),
		Most: c.MaxDeliveries,
	}
	if l.Deliveries > 0 && ctx.Version >= boundedSince {
		place = l.Place
	}
	l.Deliveries++
	l.End, l.Place = c.End, place
	now.lease(l)
	return now, execution.Reply{
		Size: now.Size(), Values: [][]byte{l.Value}, Lease: l.Number, Deliveries: l.Deliveries,
	}
}

// find says where a lease is, or would be.
func (s *Stack) find(number uint64) (at int, found bool) {
	return slices.BinarySearchFunc(s.Leases, number, func(l Lease, number uint64) int {
		return cmp.Compare(l.Number, number)
	})
}

func (s *Stack) hasLease(number uint64) bool {
	return s != nil && slices.ContainsFunc(s.Leases, func(l Lease) bool { return l.Number == number })
}

// lease adds a lease.
func (s *Stack) lease(l Lease) {
	at, _ := s.find(l.Number)
	s.Leases = slices.Insert(s.Leases, at, l)
}

// settle takes a lease off, and does something with it.
func (s *Stack) settle(c native.Ack, then func(now *Stack, l Lease)) (*Stack, execution.Reply) {
	at, found := s.find(c.Lease)
	if !found {
		return s, execution.Reply{Code: execution.LeaseLost}
	}
	now := s.clone()
	now.Leases = slices.Delete(now.Leases, at, at+1)
	then(now, s.Leases[at])
	return now, execution.Reply{Size: now.Size()}
}

// nack ends a lease, unless there is none.
func (s *Store) nack(ctx *statemachine.Context, c native.Nack) execution.Reply {
	_, r := Do(s.things.at(ctx.Index, c.Stack), native.Ack(c), ctx)
	if r.Code == execution.OK {
		s.giveBack(ctx, c.Stack, c.Lease)
		r.Size = s.Stack(ctx.Index, c.Stack).Size()
	}
	return r
}

// giveBack ends a lease: its item returns, or goes to the dead ones.
func (s *Store) giveBack(ctx *statemachine.Context, name string, lease uint64) {
	now, _ := s.Stack(ctx.Index, name).settle(native.Ack{Lease: lease}, func(now *Stack, l Lease) {
		dead := name + ".dead"
		there := s.things.at(ctx.Index, dead)
		others, isStack := there.(*Stack)
		if l.Most == 0 || l.Deliveries < l.Most || there != nil && !isStack || len(dead) > 512 {
			now.back(l.Item, ctx.Version >= boundedSince)
			return
		}
		others = others.clone()
		others.put(Item{Value: l.Value}, keyspace.Top)
		s.change(ctx, dead, others)
	})
	s.update(ctx, name, now)
}

// back puts an item back to the end from which it was taken, behind those that are back there and
// had lain further out. It passes only items of one sort, and at most 100 that are in no slots.
func (s *Stack) back(item Item, slots bool) {
	var passed []Item
	for len(s.Items) > 0 && (len(passed) < 100 || passed[0].InSlot) {
		outer := s.Items[len(s.Items)-1]
		beyond := outer.Place > item.Place
		if item.End == keyspace.Bottom {
			outer = s.Items[0]
			beyond = outer.Place < item.Place
		}
		if outer.Deliveries == 0 || outer.End != item.End || !beyond ||
			len(passed) > 0 && outer.InSlot != passed[0].InSlot {
			break
		}
		passed = append(passed, s.take(item.End))
	}
	item.InSlot = slots && (len(passed) == 0 || passed[0].InSlot)
	s.put(item, item.End)
	for _, outer := range slices.Backward(passed) {
		s.put(outer, outer.End)
	}
}
