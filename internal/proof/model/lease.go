package model

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Lease is an item that was given out.
type Lease struct {
	Item
	Number  uint64 // the op that gave it out
	Ends    uint64 // log time
	Most    uint64 // deliveries; 0: there is no limit
	Backoff keyspace.Backoff
	Worker  string
	Began   uint64 // log time; 0 before api.WorkersSince
}

func (s *Stack) reserve(c native.Reserve, ctx *Context) (*Stack, execution.Reply) {
	switch _, again := s.find(ctx.Op); {
	case again, slices.ContainsFunc(s.Delayed, func(d Delayed) bool { return d.ID == ctx.Op }):
		return s, execution.Reply{Code: execution.BadRequest}
	case s.Reservable(ctx.LogTime) == 0:
		return s, execution.Reply{}
	case ctx.extraOps > 0:
		return s.reserveAs(c.Stack, ctx.newID(), c, ctx)
	}
	return s.reserveAs(c.Stack, ctx.Op, c, ctx)
}

// reserveMany has no bound on the bytes of its reply.
func (s *Store) reserveMany(ctx *Context, c native.ReserveMany) execution.Reply {
	for _, name := range c.Stacks {
		if s.Stack(ctx.Index, name) == nil && s.things.At(ctx.Index, name) != nil {
			return execution.Reply{Code: execution.WrongType, Name: name}
		}
	}
	p := &execution.Page{}
	maxRows := min(c.Count, native.MaxReserved)
	for _, name := range c.Stacks {
		stack, r := s.Stack(ctx.Index, name), execution.Reply{}
		for stack.Reservable(ctx.LogTime) > 0 && uint64(len(p.Rows)) < maxRows {
			stack, r = stack.reserveAs(name, ctx.newID(), c.Each, ctx)
			p.Rows = append(p.Rows, execution.Row{
				Name: name, Number: r.Lease, Value: r.Values[0], Deliveries: r.Deliveries, Job: r.Job,
				Unique: r.Unique, Ordered: r.Ordered,
			})
			s.update(ctx, name, stack)
		}
	}
	return execution.Reply{Page: p}
}

// reserveAs gives out an item of a stack that has some, under a lease ID.
func (s *Stack) reserveAs(
	name string, id uint64, c native.Reserve, ctx *Context,
) (*Stack, execution.Reply) {
	now, place := s.clone(), s.position(c.End)
	now.markNative(ctx)
	l := Lease{
		Item: now.take(c.End), Number: id, Ends: ctx.LogTime + min(c.LeaseMs, 1<<62),
		Most: c.MaxDeliveries, Backoff: c.Backoff,
	}
	if l.returned() && ctx.Version >= api.BoundedSince {
		place = l.Place
	}
	if ctx.Version >= api.WorkersSince {
		l.Worker = cutWorker(c.Worker)
		l.Began = max(1, ctx.LogTime)
	}
	if takesTurns(name, l.Item) {
		now.LastDelivery = &GroupDelivery{Index: ctx.Index, Job: l.Item, Before: s}
		l.WasReserved = true
	}
	isOrdered := runsInOrder(ctx, name, l.Item)
	if isOrdered && c.DefaultLimit {
		l.Most = 0
	}
	l.Deliveries++
	l.End, l.Place = c.End, place
	now.lease(l)
	now.countDelivery(ctx)
	now.passTurn(name, l.Item)
	return now, execution.Reply{
		Size: now.Size(), Values: [][]byte{l.Value}, Lease: l.Number, Deliveries: l.Deliveries,
		Job: l.jobID(ctx, id), Unique: l.Job.Unique, Ordered: isOrdered,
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

func ackKey(c native.Ack) string { return fmt.Sprint(c.Lease, " ", c.Stack) }

// explainLoss changes the code of a lost lease that was acknowledged.
func (s *Store) explainLoss(
	ctx *Context, c native.Ack, r execution.Reply,
) execution.Reply {
	if r.Code == execution.LeaseLost && s.acked.At(ctx.Index, ackKey(c)) {
		r.Code = execution.LeaseAcked
	}
	return r
}

// nack ends a lease, unless there is none.
func (s *Store) nack(ctx *Context, c native.Nack) execution.Reply {
	if c.Undecodable && ctx.Version < api.OrderedRetriesSince {
		return execution.Reply{Code: execution.BadRequest}
	}
	_, r := Do(s.things.At(ctx.Index, c.Stack), native.Ack{Stack: c.Stack, Lease: c.Lease}, ctx)
	if r.Code == execution.OK {
		if c.Error = native.CutError(c.Error); s.AtQuota {
			c.Error = ""
		}
		blocked := s.giveBack(ctx, c)
		r.DeadBlocked = blocked && ctx.Version >= api.DeadRepliesSince
		r.Size = s.Stack(ctx.Index, c.Stack).Size()
	}
	return r
}

// giveBack ends a lease: its item returns, or goes to the dead ones.
func (s *Store) giveBack(ctx *Context, c native.Nack) (deadBlocked bool) {
	name, lease := c.Stack, c.Lease
	now, _ := s.Stack(ctx.Index, name).settle(native.Ack{Lease: lease}, func(now *Stack, l Lease) {
		defer now.passTurn(name, l.Item)
		dead := name + ".dead"
		there := s.things.At(ctx.Index, dead)
		others, isStack := there.(*Stack)
		if c.Undecodable && !runsInOrder(ctx, name, l.Item) {
			c.Dead = true
		}
		if ctx.Version >= api.QueuesSince && (c.Dead || !c.Uncounted || c.Error != "") {
			l.Job.Error = c.Error
		}
		if ctx.Version >= api.JobCountsSince && (c.Dead || !c.Uncounted) {
			now.Failed++
		}
		if c.Dead {
			l.Most = 1
		}
		if c.Uncounted && !c.Dead {
			l.Deliveries, l.Most = l.Deliveries-1, 0
		} else if c.DelayMs == 0 {
			c.DelayMs = l.backoffMs()
		}
		isLast := l.Most > 0 && l.Deliveries >= l.Most
		deadBlocked = isLast && (there != nil && !isStack || len(dead) > 512)
		if !isLast || deadBlocked {
			if c.DelayMs == 0 {
				now.back(name, l.arriving(ctx, lease), ctx.Version >= api.BoundedSince)
			} else {
				at := keyspace.Schedule{At: ctx.LogTime + min(c.DelayMs, keyspace.MaxDelayMs), ID: lease}
				now.Delayed = append(now.Delayed, Delayed{Item: l.Item, Schedule: at, Returns: true})
			}
			return
		}
		others = others.clone()
		if ctx.Version >= api.QueuesSince {
			l.Job.FailedAt, l.Job.Attempts = ctx.Now, l.Deliveries
		}
		others.add(dead, Item{Value: l.Value, Job: l.Job}.arriving(ctx, lease), keyspace.Top)
		s.change(ctx, dead, others)
	})
	s.update(ctx, name, now)
	return deadBlocked
}

// back puts an item back to the end from which it was taken, behind those that are back there and
// had lain further out. It passes only items of one sort, and at most 100 that are in no slots. A
// job with a group returns to its group instead.
func (s *Stack) back(name string, item Item, slots bool) {
	if takesTurns(name, item) {
		s.rejoin(name, item)
		return
	}
	var passed []Item
	for len(s.Items) > 0 && (len(passed) < 100 || passed[0].InSlot) {
		outer := s.Items[len(s.Items)-1]
		beyond := outer.Place > item.Place
		if item.End == keyspace.Bottom {
			outer = s.Items[0]
			beyond = outer.Place < item.Place
		}
		if !outer.returned() || outer.End != item.End || !beyond ||
			len(passed) > 0 && outer.InSlot != passed[0].InSlot {
			break
		}
		passed = append(passed, s.take(item.End))
	}
	item.InSlot = slots && (len(passed) == 0 || passed[0].InSlot)
	item.Tie = 0
	if inner := s.at(item.End); inner.InSlot && inner.End == item.End && inner.Place == item.Place {
		item.Tie = inner.Tie + outward(item.End)
	}
	for _, next := range slices.Backward(append(passed, item)) {
		if next.InSlot {
			s.put(next, next.End)
		} else {
			s.add(name, next, next.End)
		}
	}
}
