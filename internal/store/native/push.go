package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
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

	// Either of these delays the values. Reply.Delayed and FirstID then give their IDs.
	DelayMs uint64 // of log time
	At      uint64 // Unix time, ms
}

func (Push) command() {}

// Record is its encoding.
func (c *Push) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Byte((*byte)(&c.End))
	r.Bool(&c.MustExist)
	r.Values(&c.Values)
	r.Tail(&c.DelayMs, &c.At)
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
		fieldDelayMs(&c.DelayMs, "How many milliseconds to delay the values, measured by the cluster's "+
			"clock (log time)."),
		{Name: "at", Value: (*operation.Time)(&c.At), About: "Delay the values until this time, in RFC " +
			"3339 with a zone. Cannot be combined with delay_ms."},
		{Name: "delay", In: operation.Query, Value: (*operation.Delay)(&c.DelayMs),
			Most: keyspace.MaxDelayMs, About: "Like delay_ms, for a raw body: a duration such as 30s."},
		{Name: "at", In: operation.Query, Value: (*operation.Time)(&c.At),
			About: "Like the field at, for a raw body."},
	}
}

// push checks everything before it changes anything: all values or none.
func push(x *Execution, ctx *statemachine.Context, c Push) Reply {
	if !keyspace.ValidName(c.Stack) || !c.End.Valid() {
		return Reply{Code: execution.BadRequest}
	}
	if len(c.Values) > MaxValues && ctx.Version >= api.BoundedSince {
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
	k = x.MarkNative(k)
	if clock, at := c.schedule(ctx); at > 0 && len(c.Values) > 0 {
		r := Reply{Created: !found, Size: k.Size(), Delayed: uint64(len(c.Values))}
		r.FirstID = ctx.Op + x.ExtraOps + 1
		x.PushLater(ctx, k, c.End, c.Values, clock, at)
		return r
	}
	if len(c.Values) > 0 {
		k = x.Change(k)
		x.Push(k, c.End, c.Values)
	}
	x.Offer(c.Stack, len(c.Values))
	return Reply{Created: !found, Size: k.Size()}
}

// schedule returns the time until which the values are delayed, or 0 if they are not.
func (c *Push) schedule(ctx *statemachine.Context) (clock keyspace.Clock, at uint64) {
	switch {
	case c.DelayMs > 0:
		return keyspace.LogClock, ctx.LogTime + min(c.DelayMs, keyspace.MaxDelayMs)
	case c.At > ctx.Now:
		return keyspace.WallClock, min(c.At, keyspace.LongestTTL)
	}
	return 0, 0
}
