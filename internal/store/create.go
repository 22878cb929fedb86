package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// CreateStack creates an empty stack; one that stands is left alone.
type CreateStack struct{ Stack string }

func (CreateStack) command() {}

// Record is its encoding.
func (c *CreateStack) Record(r *codec.Record) { r.String(&c.Stack) }

// Fields are what callers say.
func (c *CreateStack) Fields() []operation.Field { return []operation.Field{fieldName(&c.Stack)} }

func (s *Store) createStack(_ *statemachine.Context, c CreateStack) Reply {
	if !validName(c.Stack) {
		return Reply{Code: BadRequest}
	}
	if k, found := s.stack(c.Stack); found {
		if k.transient {
			k = s.change(k)
			k.transient = false
			s.changed(k)
		}
		return Reply{Size: k.size()}
	}
	if s.taken(c.Stack) {
		return Reply{Code: WrongType}
	}
	s.create(c.Stack)
	return Reply{Created: true}
}
