package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// DeleteStack deletes a stack and its items, also those that are reserved.
type DeleteStack struct{ Stack string }

func (DeleteStack) command() {}

// Record is its encoding.
func (c *DeleteStack) Record(r *codec.Record) { r.String(&c.Stack) }

// Fields are what callers say.
func (c *DeleteStack) Fields() []operation.Field { return []operation.Field{fieldName(&c.Stack)} }

// deleteStack takes time that does not grow with the stack, but for items that were reserved: its
// sums go with it.
func (s *Store) deleteStack(_ *statemachine.Context, c DeleteStack) Reply {
	if !validName(c.Stack) {
		return Reply{Code: BadRequest}
	}
	k, found := s.stacks.Get(c.Stack)
	if !found {
		return Reply{Code: s.missing(c.Stack, NoSuchStack)}
	}
	s.forget(&s.leases, c.Stack)
	s.forget(&s.returned, c.Stack)
	s.stacks.remove(k)
	s.bytes -= k.bytes + uint64(len(c.Stack)) + stackBytes
	s.hash -= k.hash()
	s.returns -= k.returns.Len()
	return Reply{}
}
