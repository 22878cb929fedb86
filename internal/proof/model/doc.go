// Package model is the replicated state in its plainest form. Log says which requests of a log are
// executed, and what is known of each of them later. Store says what each operation does, and
// answers. The tests and the simulator compare the real packages, statemachine and store, with
// these two. Both sides share the encodings, and nothing else.
//
// A model forgets nothing. So it can also say what a replica knew that had applied less of the log.
//
// A new kind of thing in the store takes a type with a method like Stack.Do, and a place in Store.
package model

import (
	"maps"
	"slices"
)

// past is a map that knows what each key had after every entry of the log.
type past[K comparable, V any] map[K][]change[V]

// change is a new value of a key.
type change[V any] struct {
	index uint64 // of the entry that made it
	value V
}

// set gives a key a value with an entry. Of several in one entry the last one counts.
func (p past[K, V]) set(index uint64, key K, value V) {
	all := p[key]
	if n := len(all); n > 0 && all[n-1].index == index {
		all[n-1].value = value
		return
	}
	p[key] = append(all, change[V]{index, value})
}

// at returns what a key had after an entry: the zero value, if nothing.
func (p past[K, V]) at(index uint64, key K) (value V) {
	for _, c := range slices.Backward(p[key]) {
		if c.index <= index {
			return c.value
		}
	}
	return value
}

func (p past[K, V]) clone() past[K, V] {
	all := maps.Clone(p)
	for key, changes := range all {
		all[key] = slices.Clone(changes)
	}
	return all
}
