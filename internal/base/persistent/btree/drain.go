package btree

import (
	"cmp"
	"iter"
)

// Drain is like All, but empties m, and holds no reference to the nodes that it has passed. So a
// frozen map frees its memory while it is read. The nodes do not change, because forks share them.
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
	keys, values := n.keys, n.values // n must not be used below: it refers to all its kids
	for i := range len(keys) + 1 {
		kid := kids[i]
		kids[i] = nil
		if !drain(kid, yield) || i < len(keys) && !yield(keys[i], values[i]) {
			return false
		}
	}
	return true
}
