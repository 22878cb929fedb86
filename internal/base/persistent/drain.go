package persistent

import "iter"

// Drain is like All, but empties m, and holds no reference to the nodes that it has passed. So a
// frozen map frees its memory while it is read. The nodes do not change, because forks share them.
func (m *Map[K, V]) Drain() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		root := m.root
		m.root, m.length = nil, 0
		root.drain(yield)
	}
}

func (n *node[K, V]) drain(yield func(K, V) bool) bool {
	if n == nil || n.leaf() {
		return n.ascend(yield)
	}
	var kids [maxKeys + 1]*node[K, V]
	copy(kids[:], n.kids)
	keys, values := n.keys, n.values // n must not be used below: it refers to all its kids
	for i := range len(keys) + 1 {
		kid := kids[i]
		kids[i] = nil
		if !kid.drain(yield) || i < len(keys) && !yield(keys[i], values[i]) {
			return false
		}
	}
	return true
}

// Drain is like Map.Drain. The map must not be used afterwards.
func (m *Packed) Drain() iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		for _, p := range m.pages.Drain() {
			for rest := p.records; len(rest) > 0; {
				k, v, next := split(rest)
				if !yield(k, v) {
					return
				}
				rest = next
			}
		}
	}
}
