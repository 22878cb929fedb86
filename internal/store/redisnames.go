package store

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/persistent"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Describe asks what a name stands for (Reply.Object). Reply.Size is the number of items of a
// stack, or the length of a value.
type Describe struct {
	Name string
}

// Record is its encoding.
func (c *Describe) Record(r *codec.Record) { r.String(&c.Name) }

// Fields returns its name.
func (c *Describe) Fields() []operation.Field { return onlyName(&c.Name) }

func (s *Store) describe(ctx *statemachine.Context, q Describe) Reply {
	o, r := s.lookUp(q.Name), s.clock(ctx, Clock{})
	info := r.Object
	info.Type, info.Expires = o.Type, o.expires
	switch {
	case o.Type == Stack:
		r.Size, info.Bytes = o.stack.size(), uint64(len(q.Name))+stackBytes+o.stack.bytes
	case o.isString():
		r.Size, info.Bytes = uint64(len(o.value)), uint64(len(q.Name)+len(o.value)+rowBytes)
	}
	return r
}

// Clock asks for the time (Reply.Object). WATCH uses it for the op of the read, and lists its names
// so that the permission to read them is checked.
type Clock struct {
	noFields
	Watched [][]byte
}

// Record is its encoding.
func (c *Clock) Record(r *codec.Record) { r.Values(&c.Watched) }

// Names returns the names that it touches.
func (c *Clock) Names() []string { return namesOf(c.Watched) }

func (s *Store) clock(ctx *statemachine.Context, _ Clock) Reply {
	return Reply{Object: &ObjectInfo{LogTime: ctx.LogTime, Now: ctx.Now}}
}

// Delete deletes keys and stacks, or nothing if one name is a decision. Reply.Size is how many
// it deleted.
type Delete struct {
	noFields
	Keys [][]byte
}

// Record is its encoding.
func (c *Delete) Record(r *codec.Record) { r.Values(&c.Keys) }

// Names returns the names that it touches.
func (c *Delete) Names() []string { return namesOf(c.Keys) }

func (s *Store) deleteNames(_ *statemachine.Context, c Delete) (r Reply) {
	if !validNames(c.Keys) {
		return Reply{Code: BadRequest}
	}
	names := c.Names()
	for _, name := range names {
		if _, found := s.decisions.Get(name); found {
			return Reply{Code: WrongType}
		}
	}
	for _, name := range names {
		if o := s.lookUp(name); o.Type != 0 {
			s.delete(&o)
			r.Size++
		}
	}
	return r
}

func (s *Store) deleteOne(ctx *statemachine.Context, c DeleteKey) Reply {
	r := s.deleteNames(ctx, Delete{Keys: [][]byte{[]byte(c.Key)}})
	if r.Code == OK && r.Size == 0 {
		return Reply{Code: NoSuchKey}
	}
	return Reply{Code: r.Code}
}

// Expire sets or removes the deadline of a key or a stack. If a condition does not hold, the code
// is RevisionMismatch.
type Expire struct {
	Name   string
	Expiry Expiry
	If     ExpireIf
}

// Record is its encoding.
func (c *Expire) Record(r *codec.Record) {
	r.String(&c.Name)
	c.Expiry.Record(r)
	r.Byte((*byte)(&c.If))
}

// Fields returns its name.
func (c *Expire) Fields() []operation.Field { return onlyName(&c.Name) }

// ExpireIf is a set of conditions on the current deadline. A name without one expires last.
type ExpireIf uint8

// The conditions of Expire.
const (
	IfPersistent ExpireIf = 1 << iota
	IfVolatile
	IfLater
	IfEarlier
)

func (s *Store) expire(ctx *statemachine.Context, c Expire) Reply {
	o := s.lookUp(c.Name)
	expires, past := c.Expiry.deadline(ctx, o.expires)
	volatile := o.expires > 0
	switch {
	case !validName(c.Name):
		return Reply{Code: BadRequest}
	case o.Type == 0:
		return Reply{Code: NoSuchKey}
	case o.Type == Decision:
		return Reply{Code: WrongType}
	case c.If&IfPersistent != 0 && volatile, c.If&IfVolatile != 0 && !volatile,
		c.If&IfLater != 0 && (!volatile || expires <= o.expires),
		c.If&IfEarlier != 0 && volatile && expires >= o.expires:
		return Reply{Code: RevisionMismatch}
	}
	return Reply{Code: s.setDeadline(ctx, &o, expires, past)}
}

// setDeadline sets the deadline of a key or a stack, or deletes it if the deadline has passed.
func (s *Store) setDeadline(ctx *statemachine.Context, o *object, expires uint64, past bool) Code {
	switch {
	case past:
		s.delete(o)
	case o.Type == Stack:
		k := s.change(o.stack)
		s.setExpiry(k, expires)
		s.changed(k)
		s.ttls++
	case !s.mayCopy(o.inlineBytes()):
		return TooCostly
	default:
		s.replaceBy(ctx, o, key{expires: expires, value: o.value, long: o.long})
	}
	return OK
}

// Rename gives a key or a stack another name, with its deadline. It replaces what has that name;
// with IfAbsent, the code is then RevisionMismatch.
type Rename struct {
	noFields
	From, To string
	IfAbsent bool
}

// Record is its encoding.
func (c *Rename) Record(r *codec.Record) {
	r.String(&c.From)
	r.String(&c.To)
	r.Bool(&c.IfAbsent)
}

// Names returns the names that it touches.
func (c *Rename) Names() []string { return []string{c.From, c.To} }

func (s *Store) rename(ctx *statemachine.Context, c Rename) Reply {
	from, to := s.lookUp(c.From), s.lookUp(c.To)
	switch {
	case !validName(c.From) || !validName(c.To):
		return Reply{Code: BadRequest}
	case from.Type == 0:
		return Reply{Code: NoSuchKey}
	case from.Type == Decision:
		return Reply{Code: WrongType}
	case c.IfAbsent && to.Type != 0:
		return Reply{Code: RevisionMismatch}
	case c.From == c.To:
		return Reply{}
	case to.Type == Decision, c.IfAbsent && s.hasLeases(to.stack):
		return Reply{Code: WrongType}
	case s.hasLeases(from.stack):
		return Reply{Code: HasLeases}
	case !s.mayCopy(from.inlineBytes()):
		return Reply{Code: TooCostly}
	case from.Type == Key:
		if from.long.bytes == nil {
			from.value = bytes.Clone(from.value) // it is a part of the row
		}
		s.delete(&from)
		s.replaceBy(ctx, &to, from.key)
		return Reply{}
	}
	s.delete(&to)
	s.vacate(c.To)
	s.copyReturned(c.From, c.To)
	s.drop(from.stack)
	k := from.stack.fork(s.epoch)
	s.attach(c.To, k)
	s.offer(k, int(k.size()))
	return Reply{}
}

// copyReturned copies the rows of a stack's returned items to another name.
func (s *Store) copyReturned(from, to string) {
	for _, name := range s.rowsOf(&s.returned, from) {
		row, _ := s.returned.Get(name)
		_, position, _ := splitNumbered(name)
		s.set(&s.returned, numbered(to, position), bytes.Clone(row))
	}
}

// Flush deletes all keys and stacks, with their leases. Decisions stay.
type Flush struct {
	noFields
}

// Record is its encoding.
func (c *Flush) Record(*codec.Record) {}

// Names returns the names that it touches.
func (c *Flush) Names() []string { return []string{""} }

// maxFlushed is the number of names up to which a Flush reports each deletion to watchers and to
// WATCH. Beyond it, it takes constant time, and counts as a change of every name.
const maxFlushed = 10_000

func (s *Store) flush(*statemachine.Context, Flush) Reply {
	if s.keys.Len()+s.stacks.numbers.Len() > maxFlushed {
		s.setDeletion(allNames, s.op)
		s.setLastChange(s.op)
		s.history.gap = true
	} else {
		for name := range s.keys.All() {
			s.cost += touchCost + len(name)
			s.note(s.op, Deleted, string(name), nil)
		}
		for name := range s.stacks.From("") {
			s.cost += touchCost + len(name)
			s.bury(name)
		}
	}
	s.stacks.clear()
	for _, t := range []*table{&s.keys, &s.leases, &s.returned} {
		*t = table{seed: t.seed}
	}
	s.reserved, s.due = persistent.Map[string, uint64]{}, persistent.Packed{}
	s.long = persistent.Map[string, longValue]{}
	s.bytes, s.overhead, s.returns, s.filled = s.decisions.bytes, 0, 0, 0
	s.hash = s.decisions.hash + s.deletions.hash + hashOfLast(s.history.last)
	return Reply{}
}
