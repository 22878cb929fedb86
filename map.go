package drystone

import (
	"iter"

	"github.com/drystone-store/drystone/internal/exact"
)

// Map is an ordered map for states that grow large: a snapshot takes it over in no time, however
// large it is. Keys are numbers, texts, times, and arrays and structs of them, which are compared
// field by field. A time in a key comes back in UTC. The zero Map is empty and ready.
//
// A value that has pointers, slices or Go maps in it must not be changed in place: set a new one. A
// Map that was assigned to a variable is not the same one any more: change it where it is.
type Map[K comparable, V any] struct{ rows exact.Map[K, V] }

// Len returns the number of keys.
func (m *Map[K, V]) Len() int { return m.rows.Len() }

// Get returns the value of k, and whether there is one.
func (m *Map[K, V]) Get(k K) (V, bool) { return m.rows.Get(k) }

// Set gives k the value v.
func (m *Map[K, V]) Set(k K, v V) { m.rows.Set(k, v) }

// Delete removes k, and reports whether it was there.
func (m *Map[K, V]) Delete(k K) bool { return m.rows.Delete(k) }

// All yields all keys with their values, the lowest first. The loop may change the map: it goes on
// with what was there when it began.
func (m *Map[K, V]) All() iter.Seq2[K, V] { return m.rows.All() }

// From yields the keys from k on with their values, as All does.
func (m *Map[K, V]) From(k K) iter.Seq2[K, V] { return m.rows.From(k) }

// Backward yields all keys with their values, the highest first, as All does.
func (m *Map[K, V]) Backward() iter.Seq2[K, V] { return m.rows.Backward() }

// BackwardFrom yields the keys from k down with their values, the highest first, as All does.
func (m *Map[K, V]) BackwardFrom(k K) iter.Seq2[K, V] { return m.rows.BackwardFrom(k) }

// Rank returns how many keys are below k, which need not be in the map. It is quick in a large map,
// too: the place of a player is Len less the Rank of the score.
func (m *Map[K, V]) Rank(k K) int { return m.rows.Rank(k) }

// At returns the key that has this Rank, with its value: At(0) is the lowest. It reports false
// unless 0 <= rank < Len. It is as quick as Rank.
func (m *Map[K, V]) At(rank int) (K, V, bool) { return m.rows.At(rank) }
