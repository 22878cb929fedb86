package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// object is what a name stands for under Redis's rules.
type object struct {
	name  string
	Type  Type   // 0: the name is absent, which includes a stack without items
	key          // of a Key; only the value of a Decision
	stack *stack // also if it has no items
}

func (s *Store) lookUp(name string) object {
	if k, found := s.key(name); found {
		return object{name: name, Type: Key, key: k}
	}
	if k, found := s.stack(name); found {
		o := object{name: name, stack: k}
		if k.size() > 0 {
			o.Type, o.expires = Stack, k.expires
		}
		return o
	}
	if row, found := s.decisions.Get(name); found {
		_, value := readDecision(row)
		return object{name: name, Type: Decision, key: key{value: value}}
	}
	return object{name: name}
}

func (o *object) isString() bool { return o.Type == Key || o.Type == Decision }

// list returns the stack of a name, and OK if it has items. With NoSuchStack, the stack may be an
// empty one, or nil.
func (s *Store) list(name string) (*stack, Code) {
	k, found := s.stack(name)
	switch {
	case !found:
		return nil, s.missing(name, NoSuchStack)
	case k.size() == 0:
		return k, NoSuchStack
	}
	return k, OK
}

// listToChange is like list, for a write.
func (s *Store) listToChange(name string) (*stack, Code) {
	if !validName(name) {
		return nil, BadRequest
	}
	return s.list(name)
}

// stringToChange looks up a name for a write that reads its key, or creates it if it is absent.
func (s *Store) stringToChange(name string) (object, Code) {
	o := s.lookUp(name)
	switch {
	case !validName(name):
		return o, BadRequest
	case o.Type == Stack, o.Type == Decision, s.hasLeases(o.stack):
		return o, WrongType
	}
	return o, OK
}

func (s *Store) hasLeases(k *stack) bool {
	if k == nil {
		return false
	}
	_, found := s.reserved.Get(k.name)
	return found
}

// replace makes a name a key, in place of its key or stack.
func (s *Store) replace(ctx *statemachine.Context, o *object, value []byte, expires uint64) {
	s.replaceBy(ctx, o, key{value: value, expires: expires})
}

// replaceBy is like replace, for a key that may have a long value.
func (s *Store) replaceBy(ctx *statemachine.Context, o *object, k key) {
	if o.stack != nil {
		s.drop(o.stack)
	}
	if k.expires != o.expires && k.expires > 0 {
		s.ttls++
	}
	k.revision = ctx.Op
	s.setKey(ctx, o.name, k)
}

// delete deletes the key or stack of a name, if it has one.
func (s *Store) delete(o *object) {
	switch {
	case o.stack != nil:
		s.drop(o.stack)
	case o.Type == Key:
		s.remove(&s.keys, o.name)
		s.note(s.op, Deleted, o.name, nil)
	}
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
	return ctx.LogTime + min(uint64(e.Ms-base), longestTTL), false
}

// noFields is embedded in the arguments that only Redis has. HTTP has no route for them.
type noFields struct{}

// Fields returns nothing.
func (noFields) Fields() []operation.Field { return nil }

// onlyName returns the Fields of an argument of Redis with one name.
func onlyName(name *string) []operation.Field { return []operation.Field{fieldName(name)} }

// namesOf converts names that are encoded as values.
func namesOf(encoded [][]byte) []string {
	names := make([]string, len(encoded))
	for i, name := range encoded {
		names[i] = string(name)
	}
	return names
}

func validNames(names [][]byte) bool {
	for _, name := range names {
		if len(name) < MinNameBytes || len(name) > MaxNameBytes {
			return false
		}
	}
	return true
}
