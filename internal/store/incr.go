package store

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// IncrKey adds to a key whose value is a whole number in decimal text. One that is missing counts
// as 0.
type IncrKey struct {
	Key string
	By  int64
}

func (IncrKey) command() {}

// Record is its encoding.
func (c *IncrKey) Record(r *codec.Record) {
	r.String(&c.Key)
	r.Varint(&c.By)
}

// Fields are what callers say.
func (c *IncrKey) Fields() []operation.Field {
	return []operation.Field{
		fieldName(&c.Key),
		{Name: "by", Value: &c.By, About: "The amount to add; may be negative."},
	}
}

func (s *Store) incrKey(ctx *statemachine.Context, c IncrKey) Reply {
	if !validName(c.Key) {
		return Reply{Code: BadRequest}
	}
	k, found := s.key(c.Key)
	if !found && s.taken(c.Key) {
		return Reply{Code: WrongType}
	}
	n := int64(0)
	if found {
		var err error
		if n, err = strconv.ParseInt(string(k.value), 10, 64); err != nil {
			return Reply{Code: NotANumber}
		}
	}
	sum := n + c.By
	if c.By > 0 && sum < n || c.By < 0 && sum > n {
		return Reply{Code: Overflow}
	}
	k = key{revision: ctx.Op, expires: k.expires, value: strconv.AppendInt(nil, sum, 10)}
	s.setKey(ctx, c.Key, k)
	return Reply{Revision: ctx.Op, Values: [][]byte{k.value}}
}
