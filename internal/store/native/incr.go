package native

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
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
		NameField(&c.Key),
		{Name: "by", Value: &c.By, About: "The amount to add; may be negative."},
	}
}

func incrKey(x *Execution, ctx *statemachine.Context, c IncrKey) Reply {
	o, code := find(x, c.Key, keyspace.Key, execution.OK)
	if code != execution.OK {
		return Reply{Code: code}
	}
	n := int64(0)
	if o.Type != 0 {
		var err error
		if n, err = strconv.ParseInt(string(o.Value), 10, 64); err != nil {
			return Reply{Code: execution.NotANumber}
		}
	}
	sum := n + c.By
	if c.By > 0 && sum < n || c.By < 0 && sum > n {
		return Reply{Code: execution.Overflow}
	}
	value := strconv.AppendInt(nil, sum, 10)
	x.SetKey(c.Key, value, o.Expires)
	return Reply{Revision: ctx.Op, Values: [][]byte{value}}
}
