package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Push pushes values in order onto an end: the last one becomes the outermost.
type Push struct {
	Stack     string
	Values    [][]byte
	End       End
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
		fieldName(&c.Stack),
		{Name: "values", Value: &c.Values,
			About: "The values to push. Either all of them are added, or none."},
		fieldEnd(&c.End),
		{Name: "create", In: operation.Query, Value: (*operation.Not)(&c.MustExist),
			About: "If false, fail instead of creating a missing stack."},
	}
}

// push checks everything before it changes anything: all values or none.
func (s *Store) push(ctx *statemachine.Context, c Push) Reply {
	if !validName(c.Stack) || !validEnd(c.End) {
		return Reply{Code: BadRequest}
	}
	if len(c.Values) > MaxValues && ctx.Version >= bounded {
		return Reply{Code: TooManyValues}
	}
	if tooLarge(ctx, c.Values...) {
		return Reply{Code: TooLarge}
	}
	k, found := s.stack(c.Stack)
	if !found {
		if c.MustExist || s.taken(c.Stack) {
			return Reply{Code: s.missing(c.Stack, NoSuchStack)}
		}
		k = s.create(c.Stack)
	}
	k = s.pushAll(k, c.Values, c.End)
	ctx.Offer(c.Stack, len(c.Values))
	return Reply{Created: !found, Size: k.size()}
}

// pushAll pushes values, and returns the changed stack.
func (s *Store) pushAll(k *stack, values [][]byte, end End) *stack {
	if len(values) == 0 {
		return k
	}
	k = s.change(k)
	for _, value := range values {
		k.push(value, end)
	}
	s.changed(k)
	s.cost += touchCost * len(values)
	return k
}

// tooLarge reports whether one of the values exceeds the setting max_value_bytes.
func tooLarge(ctx *statemachine.Context, values ...[]byte) bool {
	for _, value := range values {
		if uint64(len(value)) > ctx.Settings.MaxValueBytes {
			return true
		}
	}
	return false
}
