package logmodel

import (
	"maps"
	"slices"
)

// Past is a map that knows what each key had after every entry of the log.
type Past[K comparable, V any] map[K][]change[V]

// change is a new value of a key.
type change[V any] struct {
	index uint64 // of the entry that made it
	value V
}

// Set gives a key a value with an entry. Of several in one entry the last one counts.
func (p Past[K, V]) Set(index uint64, key K, value V) {
	all := p[key]
	if n := len(all); n > 0 && all[n-1].index == index {
		all[n-1].value = value
		return
	}
	p[key] = append(all, change[V]{index, value})
}

// At returns what a key had after an entry: the zero value, if nothing.
func (p Past[K, V]) At(index uint64, key K) (value V) {
	for _, c := range slices.Backward(p[key]) {
		if c.index <= index {
			return c.value
		}
	}
	return value
}

// Checkpoint returns a function that undoes all later changes.
func (p Past[K, V]) Checkpoint() (restore func()) {
	before, last := maps.Clone(p), make(map[K]change[V], len(p))
	// Any order will do: each key is copied on its own.
	for key, all := range p {
		last[key] = all[len(all)-1]
	}
	return func() {
		clear(p)
		// Any order will do: each key is copied on its own.
		for key, all := range before {
			p[key], all[len(all)-1] = all, last[key]
		}
	}
}

// Clone returns a copy that later changes do not affect.
func (p Past[K, V]) Clone() Past[K, V] {
	all := maps.Clone(p)
	// Any order will do: each key is copied on its own.
	for key, changes := range all {
		all[key] = slices.Clone(changes)
	}
	return all
}
