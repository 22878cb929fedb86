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

func (s *Store) deleteStack(_ *statemachine.Context, c DeleteStack) Reply {
	if !validName(c.Stack) {
		return Reply{Code: BadRequest}
	}
	k, found := s.stack(c.Stack)
	if !found {
		return Reply{Code: s.missing(c.Stack, NoSuchStack)}
	}
	s.drop(k)
	return Reply{}
}
