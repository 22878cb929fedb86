package keyspace

import (
	"iter"
	"maps"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// stackTable holds the stacks by name. Listings and snapshots need the names in an ordered map that
// can be forked. But among a million names, nearly every step of a search in that map misses the
// CPU's cache. So operations find their stack through a hash index.
//
// The ordered map does not point to the lists: it stores each list's position in an arena. When a
// list is copied because a snapshot shares it, only that place in the arena changes, and the map is
// not searched.
type stackTable struct {
	numbers btree.Map[string, uint32] // each stack's index in arena, by name
	arena   arena[*List]
	// index is shared by all forks, and is correct only for the newest fork. It is never ranged over.
	// It is nil once the table is frozen.
	index map[string]*List
	peak  int    // the most names that index has had
	epoch uint64 // see undoLog
}

// Get returns the stack with a name, and whether there is one.
func (t *stackTable) Get(name string) (*List, bool) {
	if t.index == nil {
		return t.search(name)
	}
	l, found := t.index[name]
	return l, found
}

// search is Get without the index.
func (t *stackTable) search(name string) (*List, bool) {
	number, found := btree.Get(&t.numbers, name)
	if !found {
		return nil, false
	}
	return getFromArena(&t.arena, int(number)), true
}

// From yields the stacks whose names are at least from, in the order of their names.
func (t *stackTable) From(from string) iter.Seq2[string, *List] {
	return func(yield func(string, *List) bool) {
		for name, number := range btree.From(&t.numbers, from) {
			if !yield(name, getFromArena(&t.arena, int(number))) {
				return
			}
		}
	}
}

// fork makes later changes of t copy-on-write. An earlier copy of t may then only be read. It must
// not use index, which it still shares with t; stacks.freeze sets that to nil.
func (t *stackTable) fork() { t.numbers, t.arena = btree.Fork(&t.numbers), forkArena(&t.arena) }

// add adds a stack with a new name.
func (t *stackTable) add(l *List) {
	l.number = uint32(addToArena(&t.arena, l))
	btree.Set(&t.numbers, l.name, l.number)
	t.index[l.name] = l
	t.peak = max(t.peak, len(t.index))
}

// set adds a stack, or replaces the stack that has the same name.
func (t *stackTable) set(l *List) {
	old, found := t.index[l.name]
	if !found {
		t.add(l)
		return
	}
	l.number, t.index[l.name] = old.number, l
	setInArena(&t.arena, int(l.number), l)
}

func (t *stackTable) remove(l *List) {
	removeFromArena(&t.arena, int(l.number))
	btree.Delete(&t.numbers, l.name)
	delete(t.index, l.name)
	if t.peak > maxKept && len(t.index) < t.peak/4 { // a Go map never shrinks
		t.index, t.peak = maps.Collect(t.From("")), len(t.index)
	}
}
