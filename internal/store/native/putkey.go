package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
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
		NameField(&c.Key),
		{Name: "value", Value: &c.Value},
		{Name: "ttl", In: operation.Query, Value: &c.TTL,
			About: "Time to live, such as 30s. The key expires after this time, unless it is set again " +
				"before then."},
		fieldMatch(&c.Match),
	}
}

func putKey(x *Execution, ctx *statemachine.Context, c PutKey) Reply {
	o, code := find(x, c.Key, keyspace.Key, execution.OK)
	switch {
	case code != execution.BadRequest && execution.TooLong(ctx, c.Value):
		return Reply{Code: execution.TooLarge}
	case code != execution.OK:
		return Reply{Code: code}
	case !c.Match.Met(o.Type != 0, o.Revision):
		return Reply{Code: execution.RevisionMismatch}
	}
	expires := uint64(0)
	if c.TTL > 0 {
		expires = ctx.LogTime + min(uint64(c.TTL), keyspace.LongestTTL)
		x.CountDeadline()
	}
	x.SetKey(c.Key, c.Value, expires)
	return Reply{Created: o.Type == 0, Revision: ctx.Op}
}
