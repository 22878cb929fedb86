package logmodel

import (
	"maps"
	"slices"
)

// Past is a versioned map: it can return the value that a key had after any entry of the log.
type Past[K comparable, V any] map[K][]change[V]

// change is a new value of a key.
type change[V any] struct {
	index uint64 // the log entry that made the change
	value V
}

// Set records that the entry at index gives key a value. If an entry sets a key several times, the
// last value counts.
func (p Past[K, V]) Set(index uint64, key K, value V) {
	all := p[key]
	if n := len(all); n > 0 && all[n-1].index == index {
		all[n-1].value = value
		return
	}
	p[key] = append(all, change[V]{index, value})
}

// At returns the value that key had after the entry at index, or the zero value if it had none.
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
