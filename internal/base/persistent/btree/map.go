// Package btree has an ordered map that forks in constant time. Package persistent has the
// rules of forks, and explains why the operations are functions.
package btree

import (
	"cmp"
	"iter"
	"slices"
)

// Map is an ordered map: a B-tree whose nodes are copied when they were shared with a fork.
// Every operation takes O(log n). The zero Map is empty and ready.
type Map[K cmp.Ordered, V any] struct {
	root   *node[K, V]
	length int
	epoch  uint64
}

// Len returns the number of keys.
func Len[K cmp.Ordered, V any](m *Map[K, V]) int { return m.length }

// Fork returns a map with the same content that may be changed; m may only be read from now on.
// It takes constant time. A node belongs to the map whose epoch it carries, and is copied by
// every later one before it is changed.
func Fork[K cmp.Ordered, V any](m *Map[K, V]) Map[K, V] {
	return Map[K, V]{root: m.root, length: m.length, epoch: m.epoch + 1}
}

// Get returns the value of k, and whether there is one.
func Get[K cmp.Ordered, V any](m *Map[K, V], k K) (V, bool) {
	for n := m.root; n != nil; {
		i, found := slices.BinarySearch(n.keys, k)
		if found {
			return n.values[i], true
		}
		if leaf(n) {
			break
		}
		n = n.kids[i]
	}
	var none V
	return none, false
}

// Set gives k the value v.
func Set[K cmp.Ordered, V any](m *Map[K, V], k K, v V) { Swap(m, k, v) }

// Swap is like Set, and returns the value that k had, and whether it had one.
func Swap[K cmp.Ordered, V any](m *Map[K, V], k K, v V) (old V, found bool) {
	if m.root == nil {
		m.root = &node[K, V]{epoch: m.epoch}
	}
	m.root = owned(m, m.root)
	if full(m.root) {
		m.root = &node[K, V]{epoch: m.epoch, size: m.length, kids: []*node[K, V]{m.root}}
		split(m, m.root, 0)
	}
	// Full nodes are split on the way down, so that a split always finds room above it.
	var above [depthMost]*node[K, V]
	for n, depth := m.root, 0; ; depth++ {
		above[depth] = n
		i, found := slices.BinarySearch(n.keys, k)
		if !found && !leaf(n) && full(n.kids[i]) {
			split(m, n, i)
			i, found = slices.BinarySearch(n.keys, k)
		}
		if found {
			old, n.values[i] = n.values[i], v
			return old, true
		}
		if leaf(n) {
			n.keys = slices.Insert(n.keys, i, k)
			n.values = slices.Insert(n.values, i, v)
			m.length++
			for _, n := range above[:depth+1] {
				n.size++
			}
			return old, false
		}
		n.kids[i] = owned(m, n.kids[i])
		n = n.kids[i]
	}
}

// Append is Set without a search, for a key above all others. It does nothing and returns false if
// k is not, or if a node would have to be split or copied.
func Append[K cmp.Ordered, V any](m *Map[K, V], k K, v V) bool {
	last := m.root
	for last != nil && !leaf(last) {
		last = last.kids[len(last.keys)]
	}
	if last == nil || last.epoch != m.epoch || full(last) || k <= last.keys[len(last.keys)-1] {
		return false
	}
	for n := m.root; n != last; n = n.kids[len(n.keys)] { // the nodes above an owned leaf are owned
		n.size++
	}
	last.keys, last.values = append(last.keys, k), append(last.values, v)
	last.size, m.length = last.size+1, m.length+1
	return true
}

// Delete removes k and reports whether it was there.
func Delete[K cmp.Ordered, V any](m *Map[K, V], k K) bool {
	_, found := Take(m, k)
	return found
}

// Take is like Delete, and also returns the value that k had.
func Take[K cmp.Ordered, V any](m *Map[K, V], k K) (old V, found bool) {
	// Looked up first: a miss must not copy nodes.
	if old, found = Get(m, k); !found {
		return old, false
	}
	m.root = owned(m, m.root)
	remove(m, m.root, k)
	removed(m)
	return old, true
}

// TakeAt removes the key with a rank, which must exist, and returns it with its value. The lowest
// key needs no search.
func TakeAt[K cmp.Ordered, V any](m *Map[K, V], rank int) (k K, v V) {
	if m.root = owned(m, m.root); rank == 0 {
		k, v = removeMin(m, m.root)
	} else {
		k, v, _ = At(m, rank)
		remove(m, m.root, k)
	}
	removed(m)
	return k, v
}

// removed notes that a key was removed, and drops an empty root.
func removed[K cmp.Ordered, V any](m *Map[K, V]) {
	m.length--
	if len(m.root.keys) == 0 {
		if leaf(m.root) {
			m.root = nil
		} else {
			m.root = m.root.kids[0]
		}
	}
}

// Min returns the lowest key with its value, and whether there is one.
func Min[K cmp.Ordered, V any](m *Map[K, V]) (k K, v V, found bool) {
	n := m.root
	if n == nil {
		return k, v, false
	}
	for !leaf(n) {
		n = n.kids[0]
	}
	return n.keys[0], n.values[0], true
}

// Rank returns how many keys are below k, which need not be there.
func Rank[K cmp.Ordered, V any](m *Map[K, V], k K) (below int) {
	for n := m.root; n != nil; {
		i, found := slices.BinarySearch(n.keys, k)
		below += i
		if leaf(n) {
			break
		}
		for _, kid := range n.kids[:i] {
			below += kid.size
		}
		if found {
			return below + n.kids[i].size
		}
		n = n.kids[i]
	}
	return below
}

// At returns the key that has rank keys below it, with its value, and whether there is one.
func At[K cmp.Ordered, V any](m *Map[K, V], rank int) (k K, v V, found bool) {
	if rank < 0 || rank >= Len(m) {
		return k, v, false
	}
	n := m.root
	for !leaf(n) {
		i := 0
		for ; rank > n.kids[i].size; i++ {
			rank -= n.kids[i].size + 1
		}
		if rank == n.kids[i].size {
			return n.keys[i], n.values[i], true
		}
		n = n.kids[i]
	}
	return n.keys[rank], n.values[rank], true
}

// Floor returns the highest key that is not above k, with its value, and whether there is one.
func Floor[K cmp.Ordered, V any](m *Map[K, V], k K) (floor K, v V, found bool) {
	for n := m.root; n != nil; {
		i, here := slices.BinarySearch(n.keys, k)
		if here {
			return n.keys[i], n.values[i], true
		}
		if i > 0 {
			floor, v, found = n.keys[i-1], n.values[i-1], true
		}
		if leaf(n) {
			break
		}
		n = n.kids[i]
	}
	return floor, v, found
}

// All yields every key with its value, in ascending order.
func All[K cmp.Ordered, V any](m *Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		ascend(m.root, yield)
	}
}

// From yields the keys ≥ from with their values, in ascending order.
func From[K cmp.Ordered, V any](m *Map[K, V], from K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		ascendFrom(m.root, from, yield)
	}
}

// Backward yields every key with its value, in descending order.
func Backward[K cmp.Ordered, V any](m *Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		descend(m.root, yield)
	}
}

// BackwardFrom yields the keys ≤ from with their values, in descending order.
func BackwardFrom[K cmp.Ordered, V any](m *Map[K, V], from K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		descendFrom(m.root, from, yield)
	}
}
