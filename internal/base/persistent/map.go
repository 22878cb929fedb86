package persistent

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
func (m *Map[K, V]) Len() int { return m.length }

// Fork returns a map with the same content that may be changed; m may only be read from now on.
// It takes constant time. A node belongs to the map whose epoch it carries, and is copied by
// every later one before it is changed.
func (m *Map[K, V]) Fork() Map[K, V] {
	return Map[K, V]{root: m.root, length: m.length, epoch: m.epoch + 1}
}

// Get returns the value of k, and whether there is one.
func (m *Map[K, V]) Get(k K) (V, bool) {
	for n := m.root; n != nil; {
		i, found := slices.BinarySearch(n.keys, k)
		if found {
			return n.values[i], true
		}
		if n.leaf() {
			break
		}
		n = n.kids[i]
	}
	var none V
	return none, false
}

// Set gives k the value v.
func (m *Map[K, V]) Set(k K, v V) { m.Swap(k, v) }

// Swap is like Set, and returns the value that k had, and whether it had one.
func (m *Map[K, V]) Swap(k K, v V) (old V, found bool) {
	if m.root == nil {
		m.root = &node[K, V]{epoch: m.epoch}
	}
	m.root = m.owned(m.root)
	if m.root.full() {
		m.root = &node[K, V]{epoch: m.epoch, size: m.length, kids: []*node[K, V]{m.root}}
		m.split(m.root, 0)
	}
	// Full nodes are split on the way down, so that a split always finds room above it.
	var above [depthMost]*node[K, V]
	for n, depth := m.root, 0; ; depth++ {
		above[depth] = n
		i, found := slices.BinarySearch(n.keys, k)
		if !found && !n.leaf() && n.kids[i].full() {
			m.split(n, i)
			i, found = slices.BinarySearch(n.keys, k)
		}
		if found {
			old, n.values[i] = n.values[i], v
			return old, true
		}
		if n.leaf() {
			n.keys = slices.Insert(n.keys, i, k)
			n.values = slices.Insert(n.values, i, v)
			m.length++
			for _, n := range above[:depth+1] {
				n.size++
			}
			return old, false
		}
		n.kids[i] = m.owned(n.kids[i])
		n = n.kids[i]
	}
}

// Delete removes k and reports whether it was there.
func (m *Map[K, V]) Delete(k K) bool {
	_, found := m.Take(k)
	return found
}

// Take is like Delete, and also returns the value that k had.
func (m *Map[K, V]) Take(k K) (old V, found bool) {
	// Looked up first: a miss must not copy nodes.
	if old, found = m.Get(k); !found {
		return old, false
	}
	m.root = m.owned(m.root)
	m.remove(m.root, k)
	m.length--
	if len(m.root.keys) == 0 {
		if m.root.leaf() {
			m.root = nil
		} else {
			m.root = m.root.kids[0]
		}
	}
	return old, true
}

// Min returns the lowest key with its value, and whether there is one.
func (m *Map[K, V]) Min() (k K, v V, found bool) {
	n := m.root
	if n == nil {
		return k, v, false
	}
	for !n.leaf() {
		n = n.kids[0]
	}
	return n.keys[0], n.values[0], true
}

// Rank returns how many keys are below k, which need not be there.
func (m *Map[K, V]) Rank(k K) (below int) {
	for n := m.root; n != nil; {
		i, found := slices.BinarySearch(n.keys, k)
		below += i
		if n.leaf() {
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
func (m *Map[K, V]) At(rank int) (k K, v V, found bool) {
	if rank < 0 || rank >= m.Len() {
		return k, v, false
	}
	n := m.root
	for !n.leaf() {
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
func (m *Map[K, V]) Floor(k K) (floor K, v V, found bool) {
	for n := m.root; n != nil; {
		i, here := slices.BinarySearch(n.keys, k)
		if here {
			return n.keys[i], n.values[i], true
		}
		if i > 0 {
			floor, v, found = n.keys[i-1], n.values[i-1], true
		}
		if n.leaf() {
			break
		}
		n = n.kids[i]
	}
	return floor, v, found
}

// All yields every key with its value, in ascending order.
func (m *Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		m.root.ascend(yield)
	}
}

// From yields the keys ≥ from with their values, in ascending order.
func (m *Map[K, V]) From(from K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		m.root.ascendFrom(from, yield)
	}
}

// Backward yields every key with its value, in descending order.
func (m *Map[K, V]) Backward() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		m.root.descend(yield)
	}
}

// BackwardFrom yields the keys ≤ from with their values, in descending order.
func (m *Map[K, V]) BackwardFrom(from K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		m.root.descendFrom(from, yield)
	}
}
