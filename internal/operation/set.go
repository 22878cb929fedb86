package operation

import "reflect"

// Set is all that can be done to a state of type S.
type Set[S, R any] struct {
	All    []*Operation[S, R] // as they were declared
	writes []*Operation[S, R] // by kind; nil where there is none
	reads  []*Operation[S, R]
	byType map[reflect.Type]*Operation[S, R] // of the struct that is their argument
}

// NewSet returns a set. It panics when a kind stands for two arguments, which is a mistake in the
// program.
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
			panic("operation: the kind of " + o.Name + " stands for something else")
		}
		(*list)[o.Kind], s.byType[argument] = o, o
	}
	return s
}

// Encode appends to dst the operation that has such an argument: a struct, not a pointer to it.
func (s *Set[S, R]) Encode(dst []byte, argument any) []byte {
	o := s.byType[reflect.TypeOf(argument)]
	return o.Encode(dst, o.point(argument))
}

// Named finds the operation of that name, or nil.
func (s *Set[S, R]) Named(name string) *Operation[S, R] {
	for _, o := range s.All {
		if o.Name == name {
			return o
		}
	}
	return nil
}

// Write finds the write that an encoding is of, or nil.
func (s *Set[S, R]) Write(encoded []byte) *Operation[S, R] { return find(s.writes, encoded) }

// Read finds the read that an encoding is of, or nil.
func (s *Set[S, R]) Read(encoded []byte) *Operation[S, R] { return find(s.reads, encoded) }

func find[O any](list []*O, encoded []byte) *O {
	if len(encoded) == 0 || int(encoded[0]) >= len(list) {
		return nil
	}
	return list[encoded[0]]
}

// Knows says whether this version has the write that an encoding is of. One that no version has is
// known, too: it is refused when its turn comes.
func (s *Set[S, R]) Knows(encoded []byte) bool {
	return len(encoded) == 0 || int(encoded[0]) < len(s.writes)
}
