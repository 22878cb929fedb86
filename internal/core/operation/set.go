package operation

import "reflect"

// Set holds all operations on a state of type S, and finds them by name, kind or argument type.
type Set[S, R any] struct {
	All    []*Operation[S, R] // in the order of their declaration
	writes []*Operation[S, R] // indexed by Kind; nil for an unused kind
	reads  []*Operation[S, R]
	byType map[reflect.Type]*Operation[S, R] // keyed by the type of the argument struct
}

// NewSet returns the set of the given operations. It panics if an operation has kind 0, or if two
// writes or two reads have the same kind but different argument types.
func NewSet[S, R any](all ...*Operation[S, R]) *Set[S, R] {
	s := &Set[S, R]{All: all, byType: map[reflect.Type]*Operation[S, R]{}}
	for _, o := range all {
		list, argument := &s.writes, reflect.TypeOf(o.defaults)
		if o.Read {
			list = &s.reads
		}
		for len(*list) <= int(o.Kind) {
			*list = append(*list, nil)
		}
		if known := (*list)[o.Kind]; o.Kind == 0 || known != nil && known != s.byType[argument] {
			panic("operation: the kind of " + o.Name + " is 0, or is used for another argument type")
		}
		(*list)[o.Kind], s.byType[argument] = o, o
	}
	return s
}

// Of returns the operation with the type of argument, which must be a struct, not a pointer.
func (s *Set[S, R]) Of(argument any) *Operation[S, R] { return s.byType[reflect.TypeOf(argument)] }

// Encode appends the encoded command or query of the operation Of(argument) to dst.
func (s *Set[S, R]) Encode(dst []byte, argument any) []byte {
	o := s.Of(argument)
	return o.Encode(dst, o.point(argument))
}

// Named returns the operation with the given name, or nil.
func (s *Set[S, R]) Named(name string) *Operation[S, R] {
	for _, o := range s.All {
		if o.Name == name {
			return o
		}
	}
	return nil
}

// Write returns the operation of an encoded command, or nil if its kind is unknown.
func (s *Set[S, R]) Write(encoded []byte) *Operation[S, R] { return find(s.writes, encoded) }

// Read returns the operation of an encoded query, or nil if its kind is unknown.
func (s *Set[S, R]) Read(encoded []byte) *Operation[S, R] { return find(s.reads, encoded) }

func find[O any](list []*O, encoded []byte) *O {
	_, encoded = SplitDatabase(encoded)
	if len(encoded) == 0 || int(encoded[0]) >= len(list) {
		return nil
	}
	return list[encoded[0]]
}

// Knows reports whether this release can apply an encoded command. It returns false only if the
// kind is above all known kinds, and so may come from a newer release. It returns true for a
// command that is invalid in every release, such as an empty one: applying that rejects it.
func (s *Set[S, R]) Knows(encoded []byte) bool {
	_, encoded = SplitDatabase(encoded)
	return len(encoded) == 0 || int(encoded[0]) < len(s.writes)
}
