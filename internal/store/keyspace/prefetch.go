package keyspace

// minPrefetchedNames is the number of keys or stacks from which Prefetch is worthwhile. Fewer stay
// in the CPU's cache anyway.
const minPrefetchedNames = 2048

// WantsPrefetch reports whether a database is so large that Prefetch saves time.
func (d *Databases) WantsPrefetch() bool {
	for n := range d.active.each {
		if k := d.byNumber[n]; max(k.keys.rows.Len(), len(k.stacks.byName.index)) >= minPrefetchedNames {
			return true
		}
	}
	return false
}

// Prefetch loads the objects of at most persistent.MaxPrefetched names into the CPU's cache.
func (e *Editor) Prefetch(names [][]byte) {
	e.prefetched = e.keys.rows.Prefetch(names) + e.stacks.byName.prefetch(names)
}
