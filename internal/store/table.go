package store

import (
	"github.com/drystone-store/drystone/internal/persistent"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// rowBytes is what a row counts in Bytes besides its name and content: about what it takes.
const rowBytes = 16

// table has small rows under names: the keys, the decisions, or what stacks have besides items.
type table struct {
	persistent.Packed
	seed    uint64  // sets its hashes apart from others
	anchors anchors // of keys and decisions

	bytes, hash uint64 // its part of the store's sums
	frozen      bool   // it belongs to a View
}

// Get returns the row of a name, which is valid until the next change. An operation that reads a
// row and then sets or removes it searches only once.
func (t *table) Get(name string) (row []byte, found bool) {
	if t.frozen {
		return t.Packed.Get(name)
	}
	return t.Seek(name)
}

// set puts a row under a name, in place of the one there is.
func (s *Store) set(t *table, name string, row []byte) {
	if old, found := t.Get(name); found {
		s.count(t, name, old, -1)
	} else if t == &s.keys || t == &s.decisions {
		t.anchors.add(name)
	}
	t.Set(name, row)
	s.count(t, name, row, 1)
}

// remove removes a row that is there.
func (s *Store) remove(t *table, name string) {
	row, _ := t.Get(name)
	s.count(t, name, row, -1)
	t.Delete(name)
	if t == &s.keys {
		t.anchors.remove(name)
	}
}

// count takes a row into bytes and hash, or with -1 out of them.
func (s *Store) count(t *table, name string, row []byte, times int) {
	s.cost += len(name) + len(row) + touchCost
	bytes := uint64(times) * uint64(len(name)+len(row)+rowBytes)
	hash := uint64(times) * statemachine.HashBytes(statemachine.HashString(t.seed, name), row)
	s.bytes, s.hash, t.bytes, t.hash = s.bytes+bytes, s.hash+hash, t.bytes+bytes, t.hash+hash
	switch t {
	case &s.keys:
		k := readKey(row)
		s.schedule(Key, name, k.expires, times)
		s.overhead += uint64(times * (len(row) - len(k.value)))
		if times < 0 && len(k.value) == 0 {
			s.removeLong(name)
		}
	case &s.returned:
		s.overhead += bytes
	case &s.leases:
		l, _ := readLease(row)
		s.schedule(leaseRow, name, l.ends, times)
		s.overhead += bytes - uint64(times*(len(l.value)+itemBytes))
		stack, _, _ := splitNumbered(name)
		s.tally(stack, times)
	}
}
