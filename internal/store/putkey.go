package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// PutKey gives a key a value, in place of the one it has.
type PutKey struct {
	Key   string
	Value []byte
	TTL   operation.Duration // of log time; 0: the key stays until it is deleted
	Match operation.Match
}

func (PutKey) command() {}

// Record is its encoding.
func (c *PutKey) Record(r *codec.Record) {
	r.String(&c.Key)
	r.Bytes(&c.Value)
	r.Uvarint((*uint64)(&c.TTL))
	c.Match.Record(r)
}

// Fields are what callers say.
func (c *PutKey) Fields() []operation.Field {
	return []operation.Field{
		fieldName(&c.Key),
		{Name: "value", Value: &c.Value},
		{Name: "ttl", In: operation.Query, Value: &c.TTL,
			About: "Time to live, such as 30s. The key expires after this time, unless it is set again " +
				"before then."},
		fieldMatch(&c.Match),
	}
}

func (s *Store) putKey(ctx *statemachine.Context, c PutKey) Reply {
	switch {
	case !validName(c.Key):
		return Reply{Code: BadRequest}
	case uint64(len(c.Value)) > ctx.Settings.MaxValueBytes:
		return Reply{Code: TooLarge}
	}
	k, found := s.key(c.Key)
	switch {
	case !found && s.taken(c.Key):
		return Reply{Code: WrongType}
	case !c.Match.Met(found, k.revision):
		return Reply{Code: RevisionMismatch}
	}
	now := key{revision: ctx.Op, value: c.Value}
	if c.TTL > 0 {
		now.expires = ctx.LogTime + min(uint64(c.TTL), longestTTL)
		s.ttls++
	}
	s.setKey(ctx, c.Key, now)
	return Reply{Created: !found, Revision: ctx.Op}
}
