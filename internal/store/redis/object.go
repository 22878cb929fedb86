package redis

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// LookUp returns the object with a name, as Redis commands see it: an empty object counts as
// absent, so it has the Type 0 and no deadline.
func LookUp(x *Execution, name string) (o keyspace.Object) {
	if o = x.Find(name); o.Empty {
		o.Type, o.Expires = 0, 0
	}
	return o
}

// IsString reports whether Redis commands treat an object as a string.
func IsString(o *keyspace.Object) bool { return o.Type.Class() == "string" }

// FindList returns the list of the named stack. The code is OK if the list has items, WrongType if
// the name holds another type, and otherwise NoSuchStack. With NoSuchStack, the list is empty or
// nil.
func FindList(x *Execution, name string) (*keyspace.List, execution.Code) {
	k, found := x.Stack(name)
	switch {
	case !found:
		return nil, x.Missing(name, execution.NoSuchStack)
	case k.Size() == 0:
		return k, execution.NoSuchStack
	}
	return k, execution.OK
}

// listToChange is like FindList, for a write. It also rejects an invalid name.
func listToChange(x *Execution, name string) (*keyspace.List, execution.Code) {
	if !keyspace.ValidName(name) {
		return nil, execution.BadRequest
	}
	return FindList(x, name)
}

// StringToChange looks up a name for a write that reads the string's old value, or creates the
// string if the name is absent. The code is OK if the write may go ahead.
func StringToChange(x *Execution, name string) (keyspace.Object, execution.Code) {
	o := LookUp(x, name)
	switch {
	case !keyspace.ValidName(name):
		return o, execution.BadRequest
	case o.Type != 0 && o.Type != keyspace.Key, IsInUse(x, o.List):
		return o, execution.WrongType
	}
	return o, execution.OK
}

// HasHidden reports whether a stack has reserved or delayed items, which Redis commands do not see.
// k may be nil.
func HasHidden(x *Execution, k *keyspace.List) bool {
	return k != nil && (k.Delayed() > 0 || x.Reserved(k.Name()) > 0)
}

// IsInUse reports whether a stack has state that Redis commands do not see: hidden items, a limit,
// a pause or kept names. If such a stack is empty, its name looks free, but a command that would
// only create an absent name must not replace the stack. k may be nil.
func IsInUse(x *Execution, k *keyspace.List) bool {
	return HasHidden(x, k) || k != nil && x.Rules.KeepsEmptyQueue && k.HasSettings()
}

// Expiry describes how a command sets the deadline of a name.
type Expiry struct {
	Mode ExpiryMode
	Ms   int64
}

// ExpiryMode selects how Expiry.Ms is interpreted.
type ExpiryMode uint8

// The modes of an Expiry. A deadline that has passed deletes the name.
const (
	Never     ExpiryMode = iota
	Unchanged            // the name keeps its deadline
	After                // Ms from now
	At                   // at the Unix time Ms, according to the wall clock in the log (Context.Now)
)

// Record encodes or decodes the expiry.
func (e *Expiry) Record(r *codec.Record) {
	r.Byte((*byte)(&e.Mode))
	r.Varint(&e.Ms)
}

// deadline returns the new deadline of a name, or 0 for never, and whether it has passed. current
// is the name's present deadline.
func (e Expiry) deadline(
	x *Execution, ctx *statemachine.Context, current uint64,
) (expires uint64, past bool) {
	base := int64(0)
	switch e.Mode {
	case Unchanged:
		return current, false
	case At:
		base = int64(ctx.Now)
	case After:
	default:
		return 0, false
	}
	if e.Ms <= base {
		return ctx.LogTime, true
	}
	ms := min(uint64(e.Ms-base), keyspace.LongestTTL)
	if e.Mode == At {
		return x.WallDeadline(ctx.LogTime + ms), false
	}
	return x.DeadlineAfter(ctx, ms), false
}

// NoFields implements Fields for the arguments of operations that only Redis has. They have no HTTP
// route, so they need no description of their inputs.
type NoFields struct{}

// Fields returns nothing.
func (NoFields) Fields() []operation.Field { return nil }

// onlyName returns the Fields of a Redis operation that touches a single name.
func onlyName(name *string) []operation.Field {
	return []operation.Field{native.NameField(name)}
}

// NamesOf converts names from byte slices to strings.
func NamesOf(encoded [][]byte) []string {
	names := make([]string, len(encoded))
	for i, name := range encoded {
		names[i] = string(name)
	}
	return names
}

func validNames(names [][]byte) bool {
	for _, name := range names {
		if !keyspace.ValidName(name) {
			return false
		}
	}
	return true
}
