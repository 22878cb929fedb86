package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Ack says that what an item was reserved for is done: the item is gone.
type Ack struct {
	Stack string
	Lease uint64
}

func (Ack) command() {}

// Record is its encoding.
func (c *Ack) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Uvarint(&c.Lease)
}

// Fields are what callers say.
func (c *Ack) Fields() []operation.Field {
	return []operation.Field{
		fieldName(&c.Stack),
		{Name: "lease", Value: &c.Lease, Least: 1, About: "The lease ID that reserve returned."},
	}
}

// leased finds a lease of a stack, and the name of its row.
func (s *Store) leased(c Ack) (k *stack, name string, code Code) {
	if !validName(c.Stack) {
		return nil, "", BadRequest
	}
	k, found := s.stack(c.Stack)
	if !found {
		return nil, "", s.missing(c.Stack, NoSuchStack)
	}
	name = numbered(c.Stack, c.Lease)
	row, found := s.leases.Get(name)
	if l, _ := readLease(row); !found || s.expired(l.ends) {
		return nil, "", LeaseLost
	}
	return k, name, OK
}

func (s *Store) ack(_ *statemachine.Context, c Ack) Reply {
	k, name, code := s.leased(c)
	if code != OK {
		return Reply{Code: code}
	}
	s.remove(&s.leases, name)
	s.effect.took = true
	return Reply{Size: k.size()}
}

// Nack ends a lease at once, as its time would.
type Nack Ack

func (Nack) command() {}

// Record is its encoding.
func (c *Nack) Record(r *codec.Record) { (*Ack)(c).Record(r) }

// Fields are what callers say.
func (c *Nack) Fields() []operation.Field { return (*Ack)(c).Fields() }

func (s *Store) nack(ctx *statemachine.Context, c Nack) Reply {
	_, name, code := s.leased(Ack(c))
	if code != OK {
		return Reply{Code: code}
	}
	s.giveBack(ctx, name)
	k, _ := s.stack(c.Stack)
	return Reply{Size: k.size()}
}

// Extend gives a lease more time, counted from now.
type Extend struct {
	Ack
	LeaseMs uint64 // at least 1
}

// Record is its encoding.
func (c *Extend) Record(r *codec.Record) {
	c.Ack.Record(r)
	r.Uvarint(&c.LeaseMs)
}

// Fields are what callers say.
func (c *Extend) Fields() []operation.Field {
	return append(c.Ack.Fields(), fieldLeaseMs(&c.LeaseMs))
}

func (s *Store) extend(ctx *statemachine.Context, c Extend) Reply {
	k, name, code := s.leased(c.Ack)
	switch {
	case c.LeaseMs == 0:
		return Reply{Code: BadRequest}
	case code != OK:
		return Reply{Code: code}
	}
	row, _ := s.leases.Get(name)
	l, _ := readLease(row)
	l.ends = ctx.LogTime + min(c.LeaseMs, longestTTL)
	s.setLease(name, &l)
	return Reply{Size: k.size()}
}
