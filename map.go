package drystone

import (
	"iter"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// Map is an ordered map for the parts of a state that grow large. A snapshot captures it in
// constant time, whatever its size. The zero Map is empty and ready to use.
//
// Keys are numbers, strings, times, or arrays and structs of them, which are compared field by
// field. A time in a key is returned in UTC.
//
// Values are shared with snapshots. If a value contains pointers, slices or Go maps, do not modify
// it in place: call Set with a new value. A Map inside a value is the exception: Get the value,
// change that Map, and Set the value again.
//
// Do not copy a Map by assignment and then use both. Whether the two share later changes depends on
// when the node takes a snapshot, so the nodes reach different states. Use [Map.Clone].
type Map[K comparable, V any] struct{ rows exact.Map[K, V] }

// Len returns the number of keys.
func (m *Map[K, V]) Len() int { return m.rows.Len() }

// Get returns the value of k, and reports whether k is present.
func (m *Map[K, V]) Get(k K) (V, bool) { return m.rows.Get(k) }

// Set sets the value of k to v.
func (m *Map[K, V]) Set(k K, v V) { m.rows.Set(k, v) }

// Delete removes k, and reports whether it was present.
func (m *Map[K, V]) Delete(k K) bool { return m.rows.Delete(k) }

// Clone returns an independent copy in constant time. Set and Delete on either Map leave the other
// unchanged. The values are not copied, so their pointers, slices and Go maps stay shared. If both
// Maps are in the state, each counts in full in a snapshot, against the quota, and in memory after
// a restart.
func (m *Map[K, V]) Clone() Map[K, V] { return Map[K, V]{m.rows.Clone()} }

// All returns an iterator over the keys and values in ascending order of keys. The loop body may
// modify the map: the iterator yields the entries as they were when the loop began.
func (m *Map[K, V]) All() iter.Seq2[K, V] { return m.rows.All() }

// From is like [Map.All], but starts at the first key that is greater than or equal to k.
func (m *Map[K, V]) From(k K) iter.Seq2[K, V] { return m.rows.From(k) }

// Backward is like [Map.All], in descending order.
func (m *Map[K, V]) Backward() iter.Seq2[K, V] { return m.rows.Backward() }

// BackwardFrom is like [Map.Backward], but starts at the last key that is less than or equal to k.
func (m *Map[K, V]) BackwardFrom(k K) iter.Seq2[K, V] { return m.rows.BackwardFrom(k) }

// Rank returns the number of keys that are less than k, which need not be present. It takes
// logarithmic time. In a leaderboard keyed by score, a player's place is Len minus Rank.
func (m *Map[K, V]) Rank(k K) int { return m.rows.Rank(k) }

// At returns the key with the given [Map.Rank], and its value: At(0) returns the smallest key. It
// reports false unless 0 <= rank < Len. It takes logarithmic time.
func (m *Map[K, V]) At(rank int) (K, V, bool) { return m.rows.At(rank) }
