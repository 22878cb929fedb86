package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Reserve gives out the item at an end. The item returns there unless its lease is acknowledged in
// time.
type Reserve struct {
	Stack         string
	End           End
	LeaseMs       uint64 // at least 1
	MaxDeliveries uint64 // an item that was given out so often is dead; 0: none ever is
}

func (Reserve) command() {}

// Record is its encoding.
func (c *Reserve) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Byte((*byte)(&c.End))
	r.Uvarint(&c.LeaseMs)
	r.Uvarint(&c.MaxDeliveries)
}

// Fields are what callers say.
func (c *Reserve) Fields() []operation.Field {
	return []operation.Field{
		fieldName(&c.Stack),
		fieldLeaseMs(&c.LeaseMs),
		{Name: "max_deliveries", Value: &c.MaxDeliveries, About: "If a value has been reserved this " +
			"many times and its lease ends without an ack, it moves to the dead-letter stack NAME.dead. 0 " +
			"means no limit."},
		fieldWait(),
		fieldEnd(&c.End),
	}
}

func fieldLeaseMs(at *uint64) operation.Field {
	return operation.Field{Name: "lease_ms", Value: at, Least: 1,
		About: "The lease's duration in milliseconds, measured by the cluster's clock (log time)."}
}

func (c *Reserve) valid() bool { return validName(c.Stack) && validEnd(c.End) && c.LeaseMs > 0 }

// canReserve says whether a reserve need not wait, as canPop does.
func (s *Store) canReserve(c Reserve) bool { return !c.valid() || s.hasItem(c.Stack) }

func (s *Store) reserve(ctx *statemachine.Context, c Reserve) Reply {
	name := numbered(c.Stack, ctx.Op)
	k, found := s.stack(c.Stack)
	_, again := s.leases.Get(name) // by the same transaction, and leases of a stack differ in their op
	switch {
	case !c.valid(), again:
		return Reply{Code: BadRequest}
	case !found:
		return Reply{Code: s.missing(c.Stack, NoSuchStack)}
	case k.size() == 0:
		return Reply{}
	}
	k = s.change(k)
	place := int64(k.outermost(c.End))
	item, b := s.take(c.Stack, k, c.End)
	if ctx.Version >= bounded {
		place = b.place // so it returns to the same place each time
	}
	s.changed(k)
	l := lease{
		ends: ctx.LogTime + min(c.LeaseMs, longestTTL), deliveries: b.deliveries + 1,
		most: c.MaxDeliveries, end: c.End, place: place, value: []byte(item),
	}
	s.setLease(name, &l)
	s.effect.took = true
	if dead := c.Stack + deadSuffix; l.most > 0 && l.deliveries >= l.most && validName(dead) {
		s.effect.mayCreateDead = s.effect.mayCreateDead || !s.taken(dead)
	}
	return Reply{
		Size: k.size(), Values: [][]byte{l.value}, Lease: ctx.Op, Deliveries: l.deliveries,
	}
}
