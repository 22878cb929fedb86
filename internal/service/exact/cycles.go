package exact

import (
	"fmt"
	"reflect"
	"unsafe"
)

// span identifies a slice or a Go map.
type span struct {
	met
	length int
}

// visit identifies a slice or Go map that is being written. known is how many references (pointer
// targets and Go maps) the Encoder had seen when it began to write it.
type visit struct {
	span
	known int
}

// nests reports whether a value of type t can contain another value of type t, without a pointer
// between them.
func nests(t reflect.Type) bool {
	seen := map[reflect.Type]bool{}
	var reaches func(reflect.Type) bool
	reaches = func(from reflect.Type) bool {
		if from == t || seen[from] {
			return from == t
		}
		seen[from] = true
		switch kind := from.Kind(); {
		case isPart(from):
			return reaches(reflect.New(from).Interface().(Part).ExactValue())
		case kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
			return reaches(from.Elem())
		case kind == reflect.Struct:
			for i := range from.NumField() {
				if reaches(from.Field(i).Type) {
					return true
				}
			}
		}
		return false
	}
	return reaches(t.Elem())
}

// acyclic calls write to encode a slice or Go map, unless that would recurse forever. It would if
// the same slice or Go map is being written already, and the Encoder has seen no new reference
// since. acyclic then fails the encoding.
func (e *Encoder) acyclic(t *Type, at unsafe.Pointer, length int, write func()) {
	v := visit{span{met{at, t, false}, length}, len(e.met)}
	if e.err == nil && e.open[v] {
		e.err = fmt.Errorf("a %s contains itself and cannot be saved: make the self-reference a "+
			"pointer, or store an index instead", t.of)
	}
	if e.err != nil {
		return
	}
	if e.open == nil {
		e.open = map[visit]bool{}
	}
	e.open[v] = true
	write()
	delete(e.open, v)
}
