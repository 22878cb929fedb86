package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// MaxValues bounds the values of one push.
const MaxValues = 10_000

// Push pushes values in order onto an end: the last one becomes the outermost.
type Push struct {
	Stack     string
	Values    [][]byte
	End       keyspace.End
	MustExist bool // false: creates the stack
}

func (Push) command() {}

// Record is its encoding.
func (c *Push) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Byte((*byte)(&c.End))
	r.Bool(&c.MustExist)
	r.Values(&c.Values)
}

// Fields are what callers say.
func (c *Push) Fields() []operation.Field {
	return []operation.Field{
		NameField(&c.Stack),
		{Name: "values", Value: &c.Values,
			About: "The values to push. Either all of them are added, or none."},
		fieldEnd(&c.End),
		{Name: "create", In: operation.Query, Value: (*operation.Not)(&c.MustExist),
			About: "If false, fail instead of creating a missing stack."},
	}
}

// push checks everything before it changes anything: all values or none.
func push(x *Execution, ctx *statemachine.Context, c Push) Reply {
	if !keyspace.ValidName(c.Stack) || !c.End.Valid() {
		return Reply{Code: execution.BadRequest}
	}
	if len(c.Values) > MaxValues && ctx.Version >= keyspace.BoundedSince {
		return Reply{Code: execution.TooManyValues}
	}
	if execution.TooLong(ctx, c.Values...) {
		return Reply{Code: execution.TooLarge}
	}
	k, found := x.Stack(c.Stack)
	if !found {
		if c.MustExist || x.Taken(c.Stack) {
			return Reply{Code: x.Missing(c.Stack, execution.NoSuchStack)}
		}
		k = x.CreateStack(c.Stack)
	}
	if len(c.Values) > 0 {
		k = x.Change(k)
		x.Push(k, c.End, c.Values)
	}
	x.Offer(c.Stack, len(c.Values))
	return Reply{Created: !found, Size: k.Size()}
}
