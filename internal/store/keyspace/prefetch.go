package keyspace

// minPrefetchedNames is the number of keys or stacks below which they stay in the CPU's cache.
const minPrefetchedNames = 2048

// WantsPrefetch reports whether the keyspace is so large that Prefetch saves time.
func (k *Keyspace) WantsPrefetch() bool {
	return max(k.keys.rows.Len(), len(k.stacks.byName.index)) >= minPrefetchedNames
}

// Prefetch loads the objects of at most persistent.MaxPrefetched names into the CPU's cache.
func (e *Editor) Prefetch(names [][]byte) {
	e.prefetched = e.keys.rows.Prefetch(names) + e.stacks.byName.prefetch(names)
}
