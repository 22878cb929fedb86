package btree

import (
	"cmp"
	"iter"
)

// Drain is like All, but empties m, and drops its reference to each node once it has passed that
// node. So Go can free the memory of a frozen map while the map is being read. Drain does not
// change the nodes themselves, because other forks may share them.
func Drain[K cmp.Ordered, V any](m *Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		root := m.root
		m.root, m.length = nil, 0
		drain(root, yield)
	}
}

func drain[K cmp.Ordered, V any](n *node[K, V], yield func(K, V) bool) bool {
	if n == nil || leaf(n) {
		return ascend(n, yield)
	}
	var kids [maxKeys + 1]*node[K, V]
	copy(kids[:], n.kids)
	// Do not use n after this line: it would keep all its children in memory.
	keys, values := n.keys, n.values
	for i := range len(keys) + 1 {
		kid := kids[i]
		kids[i] = nil
		if !drain(kid, yield) || i < len(keys) && !yield(keys[i], values[i]) {
			return false
		}
	}
	return true
}
