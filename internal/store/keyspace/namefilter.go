package keyspace

import "hash/maphash"

// nameFilter is a Bloom filter of the names of each type, so that a lookup searches only the
// collections that may have the name. Job libraries ask for many names that do not exist. It is not
// replicated, and may include too many names, but never too few.
type nameFilter struct {
	types [1 << 13]typeSet // by the hash of a name
	added [Stream + 1]int  // for each type, the names added since its last rebuild
	stale typeSet          // the types whose rebuild may be due
}

// typeSet has a bit for each Type.
type typeSet uint16

func (s typeSet) has(t Type) bool { return s>>(t%16)&1 != 0 }

// filterSeed differs between processes. It decides only which lookups are fast.
var filterSeed = maphash.MakeSeed()

func (f *nameFilter) slot(name string) *typeSet {
	return &f.types[maphash.String(filterSeed, name)%uint64(len(f.types))]
}

// typesOf returns the types that a name may have. f may be nil.
func (f *nameFilter) typesOf(name string) typeSet {
	if f == nil {
		return ^typeSet(0)
	}
	return *f.slot(name)
}

// addName adds a new name of a collection to the anchors and to the name filter.
func (e *Editor) addName(b *base, of Type, name string) {
	b.anchors.add(name)
	f := e.filter
	*f.slot(name) |= 1 << of
	if f.added[of]++; f.added[of]%(len(f.types)/8) == 0 {
		f.stale |= 1 << of
	}
}

// rebuildFilter clears deleted names out of the filter, by rebuilding the bits of each type that
// has many of them. No checkpoint may be open, because a rollback could restore a name that the
// filter then lacks.
func (k *Keyspace) rebuildFilter() {
	f := k.filter
	for _, c := range k.all() {
		of := c.traits().of
		if n, _ := c.count(); !f.stale.has(of) || n > min(f.added[of]/4, len(f.types)/2) {
			continue
		}
		for i := range f.types {
			f.types[i] &^= 1 << of
		}
		for o := range c.from("") {
			*f.slot(o.Name) |= 1 << of
		}
		f.added[of] = 0
	}
	f.stale = 0
}
