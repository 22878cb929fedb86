package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// DeleteKey deletes a key.
type DeleteKey struct {
	Key   string
	Match operation.Match
}

func (DeleteKey) command() {}

// Record is its encoding.
func (c *DeleteKey) Record(r *codec.Record) {
	r.String(&c.Key)
	c.Match.Record(r)
}

// Fields are what callers say.
func (c *DeleteKey) Fields() []operation.Field {
	return []operation.Field{fieldName(&c.Key), fieldMatch(&c.Match)}
}

func (s *Store) deleteKey(ctx *statemachine.Context, c DeleteKey) Reply {
	if !validName(c.Key) {
		return Reply{Code: BadRequest}
	}
	k, found := s.key(c.Key)
	switch {
	case !found:
		return Reply{Code: s.missing(c.Key, NoSuchKey)}
	case !c.Match.Met(found, k.revision):
		return Reply{Code: RevisionMismatch}
	}
	s.remove(&s.keys, c.Key)
	s.note(ctx.Op, Deleted, c.Key, nil)
	return Reply{}
}
