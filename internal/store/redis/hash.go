package redis

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	kindSetMembers  execution.Kind = 46
	kindListMembers execution.Kind = 47
	kindIncrField   execution.Kind = 48
)

var hashOperations = SinceVersion(api.TypesSince,
	DeclareWrite(kindSetMembers, "setMembers", setMembers, 0),
	DeclareRead(kindListMembers, "listMembers", listMembers),
	DeclareWrite(kindIncrField, "incrField", incrField, 0),
)

// SetMembers adds members to a hash or a set, which it creates if necessary. Reply.Size is the
// number of new members.
type SetMembers struct {
	Typed
	Elements [][]byte // the members; in a hash, each is followed by its value
	IfAbsent bool     // a member that exists keeps its value
}

// Record encodes or decodes the operation's arguments.
func (c *SetMembers) Record(r *codec.Record) {
	c.Typed.Record(r)
	r.Values(&c.Elements)
	r.Bool(&c.IfAbsent)
}

// IsHashValue reports whether c.Elements[index] is the value of a hash's field.
func (c *SetMembers) IsHashValue(index int) bool { return c.Type == keyspace.Hash && index%2 == 1 }

// tooLong reports whether an element exceeds its limit.
func (c *SetMembers) tooLong(x *Execution, ctx *statemachine.Context) bool {
	for i, element := range c.Elements {
		if execution.TooLong(ctx, element) && (!c.IsHashValue(i) || tooLongForHash(x, ctx, element)) {
			return true
		}
	}
	return false
}

func tooLongForHash(x *Execution, ctx *statemachine.Context, value []byte) bool {
	return uint64(len(value)) > x.Rules.MaxHashValueBytes(ctx.Settings.MaxValueBytes)
}

func setMembers(x *Execution, ctx *statemachine.Context, c SetMembers) (r Reply) {
	width := 1
	if c.Type == keyspace.Hash && len(c.Elements)%2 == 0 {
		width = 2
	} else if c.Type != keyspace.Set {
		return Reply{Code: execution.BadRequest}
	}
	d, code := DictToChange(x, c.Type, c.Name)
	switch {
	case code != execution.OK:
		return Reply{Code: code}
	case c.tooLong(x, ctx):
		return Reply{Code: execution.TooLarge}
	case !x.ChargeWork(execution.Members, len(c.Elements)/width):
		return Reply{Code: execution.TooManyMembers}
	case !chargeAdd(x, &d, len(c.Elements)/width):
		return Reply{Code: execution.TooCostly}
	}
	before, changed := d.Len(), false
	for i := 0; i < len(c.Elements); i += width {
		member, value := x.Strings.Of(c.Elements[i]), ""
		if c.Type == keyspace.Hash {
			value = x.Strings.Of(c.Elements[i+1])
		}
		if !c.IfAbsent || !d.Has(member) {
			d.Set(member, value)
			changed = true
		}
	}
	if changed {
		d.Save()
	}
	return Reply{Size: uint64(d.Len() - before)}
}

// ListMembers asks for all members, for all their values, or for both, with each member followed by
// its value.
type ListMembers struct {
	Typed
	Members, Values bool
}

// Record encodes or decodes the operation's arguments.
func (c *ListMembers) Record(r *codec.Record) {
	c.Typed.Record(r)
	r.Bool(&c.Members)
	r.Bool(&c.Values)
}

func listMembers(x *Execution, _ *statemachine.Context, q ListMembers) (r Reply) {
	d, code := q.dict(x)
	if code != execution.OK || !q.Members && !q.Values {
		return Reply{Code: code}
	} else if !x.ChargeWork(execution.Members, d.Len()/listedPerTouch) {
		return Reply{Code: execution.TooManyMembers}
	}
	for member, value := range d.From(0) {
		if q.Members && !x.Emit(&r, member) || q.Values && !x.Emit(&r, value) {
			return Reply{Code: execution.ResultsTooLarge}
		}
	}
	return r
}

// listedPerTouch is how many members can be read in order in the time that it takes to find one.
const listedPerTouch = 4

// IncrField adds a decimal number to a field of a hash, and returns the sum. A missing field counts
// as 0.
type IncrField struct {
	Name, Field string
	By          []byte
	Float       bool // add as floats; if false, the field's value and By must be integers
}

// Record encodes or decodes the operation's arguments.
func (c *IncrField) Record(r *codec.Record) {
	r.String(&c.Name)
	r.String(&c.Field)
	r.Bytes(&c.By)
	r.Bool(&c.Float)
}

// Fields declares the one name that the operation touches.
func (c *IncrField) Fields() []operation.Field { return onlyName(&c.Name) }

func incrField(x *Execution, ctx *statemachine.Context, c IncrField) Reply {
	d, code := DictToChange(x, keyspace.Hash, c.Name)
	if code != execution.OK {
		return Reply{Code: code}
	} else if !x.ChargeWork(execution.Members, 1) {
		return Reply{Code: execution.TooManyMembers}
	}
	value, found := d.Get(c.Field)
	if !found {
		value = "0"
	}
	value = value[:min(len(value), maxFloatBytes)]
	sum, cost := make([]byte, 0, MaxNumberBytes), 0
	if c.Float {
		sum, cost, code = AddFloats([]byte(value), c.By)
	} else {
		sum, code = appendSum(sum, []byte(value), c.By)
	}
	switch affordable := x.ChargeWork(execution.Cost, cost); {
	case code != execution.OK:
		return Reply{Code: code}
	case execution.TooLong(ctx, []byte(c.Field)), tooLongForHash(x, ctx, sum):
		return Reply{Code: execution.TooLarge}
	case !affordable:
		return Reply{Code: execution.TooCostly}
	case !x.ChargeBytes(execution.Returned, len(sum)):
		return Reply{Code: execution.ResultsTooLarge}
	}
	value = x.Strings.Of(sum)
	d.Set(c.Field, value)
	d.Save()
	return Reply{Values: x.Values.OnlyCopy(value)}
}

// appendSum appends the sum of two decimal integers of 64 bits.
func appendSum(dst, a, b []byte) ([]byte, execution.Code) {
	x, xValid := ParseInteger(a)
	y, yValid := ParseInteger(b)
	switch {
	case !xValid || !yValid:
		return nil, execution.NotANumber
	case y > 0 && x+y < x, y < 0 && x+y > x:
		return nil, execution.Overflow
	}
	return strconv.AppendInt(dst, x+y, 10), execution.OK
}
