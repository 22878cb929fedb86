package store

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// A decision is the first value that was proposed under its name. It stays for ever. Its row is the
// index of the entry that made it, as a varint, and the value.

// Decide proposes a value for a decision.
type Decide struct {
	Name  string
	Value []byte
}

func (Decide) command() {}

// Record is its encoding.
func (c *Decide) Record(r *codec.Record) {
	r.String(&c.Name)
	r.Bytes(&c.Value)
}

// Fields are what callers say.
func (c *Decide) Fields() []operation.Field {
	return []operation.Field{fieldName(&c.Name), {Name: "value", Value: &c.Value}}
}

func (s *Store) decide(ctx *statemachine.Context, c Decide) Reply {
	switch _, found := s.decisions.Get(c.Name); {
	case !validName(c.Name):
		return Reply{Code: BadRequest}
	case uint64(len(c.Value)) > ctx.Settings.MaxValueBytes:
		return Reply{Code: TooLarge}
	case found:
		return s.decision(c.Name)
	case s.taken(c.Name):
		return Reply{Code: WrongType}
	}
	s.vacate(c.Name)
	s.bury(c.Name)
	s.set(&s.decisions, c.Name, append(binary.AppendUvarint(nil, ctx.Index), c.Value...))
	r := s.decision(c.Name)
	r.Created = true
	return r
}

// GetDecision asks for what was decided.
type GetDecision struct{ Name string }

func (GetDecision) query() {}

// Record is its encoding.
func (q *GetDecision) Record(r *codec.Record) { r.String(&q.Name) }

// Fields are what callers say.
func (q *GetDecision) Fields() []operation.Field { return []operation.Field{fieldName(&q.Name)} }

func (s *Store) getDecision(_ *statemachine.Context, q GetDecision) Reply {
	if !validName(q.Name) {
		return Reply{Code: BadRequest}
	}
	return s.decision(q.Name)
}

func (s *Store) decision(name string) Reply {
	row, found := s.decisions.Get(name)
	if !found {
		return Reply{Code: s.missing(name, Undecided)}
	}
	index, value := readDecision(row)
	return Reply{Index: index, Values: [][]byte{value}}
}

// readDecision reads a row, which the value is a part of.
func readDecision(row []byte) (index uint64, value []byte) {
	index, n := binary.Uvarint(row)
	return index, row[n:]
}
