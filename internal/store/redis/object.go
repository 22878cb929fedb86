package redis

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// LookUp returns what a name stands for under Redis's rules: an object without items has the Type
// 0, and no deadline.
func LookUp(x *Execution, name string) (o keyspace.Object) {
	if o = x.Find(name); o.Empty {
		o.Type, o.Expires = 0, 0
	}
	return o
}

// IsString reports whether Redis commands treat an object as a string.
func IsString(o *keyspace.Object) bool { return o.Type.Class() == "string" }

// FindList returns the list of a stack, and OK if it has items. With NoSuchStack, the list may be
// an empty one, or nil.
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

// listToChange is like list, for a write.
func listToChange(x *Execution, name string) (*keyspace.List, execution.Code) {
	if !keyspace.ValidName(name) {
		return nil, execution.BadRequest
	}
	return FindList(x, name)
}

// StringToChange looks up a name for a write that reads its key, or creates it if it is absent.
func StringToChange(x *Execution, name string) (keyspace.Object, execution.Code) {
	o := LookUp(x, name)
	switch {
	case !keyspace.ValidName(name):
		return o, execution.BadRequest
	case o.Type != 0 && o.Type != keyspace.Key, HasHidden(x, o.List):
		return o, execution.WrongType
	}
	return o, execution.OK
}

// HasHidden reports whether a stack has reserved or delayed items. k may be nil.
func HasHidden(x *Execution, k *keyspace.List) bool {
	return k != nil && (k.Delayed() > 0 || x.Reserved(k.Name()) > 0)
}

// Expiry is how a command sets the deadline of a name.
type Expiry struct {
	Mode ExpiryMode
	Ms   int64
}

// ExpiryMode is the meaning of an Expiry.
type ExpiryMode uint8

// The modes of an Expiry. A deadline that has passed deletes the name.
const (
	Never     ExpiryMode = iota
	Unchanged            // the name keeps its deadline
	After                // Ms from now
	At                   // the Unix time Ms, by statemachine.Context.Now
)

// Record is its encoding.
func (e *Expiry) Record(r *codec.Record) {
	r.Byte((*byte)(&e.Mode))
	r.Varint(&e.Ms)
}

// deadline returns the log time at which a name expires, 0 for never, and whether that has passed.
func (e Expiry) deadline(ctx *statemachine.Context, current uint64) (expires uint64, past bool) {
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
	return ctx.LogTime + min(uint64(e.Ms-base), keyspace.LongestTTL), false
}

// NoFields is embedded in the arguments that only Redis has. HTTP has no route for them.
type NoFields struct{}

// Fields returns nothing.
func (NoFields) Fields() []operation.Field { return nil }

// onlyName returns the Fields of an argument of Redis with one name.
func onlyName(name *string) []operation.Field {
	return []operation.Field{native.NameField(name)}
}

// NamesOf converts names that are encoded as values.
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
