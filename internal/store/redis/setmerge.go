package redis

import (
	"cmp"
	"container/heap"
	"iter"
	"slices"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// mergeSets yields each member of the sets, with the index of its set. Equal members come one after
// another, in descending order of that index. The trees of all sets are sorted in the same order
// (treeKey), so mergeSets can read them side by side, and its memory does not grow with their size.
func mergeSets(sets []*keyspace.Dict) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		var readers setReaders
		for i, d := range sets {
			if r := newSetReader(d, i); r.advance() {
				readers = append(readers, r)
			}
		}
		heap.Init(&readers)
		for len(readers) > 0 && yield(readers[0].head.member, readers[0].index) {
			if readers[0].advance() {
				heap.Fix(&readers, 0)
			} else {
				heap.Pop(&readers)
			}
		}
	}
}

// treeKey is the position of a member in the tree of a set.
type treeKey struct {
	cursor uint64
	member string
}

func (a treeKey) compare(b treeKey) int {
	if a.cursor != b.cursor {
		return cmp.Compare(a.cursor, b.cursor)
	}
	return cmp.Compare(a.member, b.member)
}

// setReader reads a set in the order of treeKey.
type setReader struct {
	head        treeKey
	set         *keyspace.Dict
	index, rank int
	sorted      []treeKey // only for a packed set, which is not stored in this order
}

func newSetReader(set *keyspace.Dict, index int) *setReader {
	r := &setReader{set: set, index: index}
	if set.Packed() {
		r.sorted = make([]treeKey, 0, set.Len())
		for member := range set.From(0) {
			r.sorted = append(r.sorted, treeKey{keyspace.CursorOf(member), member})
		}
		slices.SortFunc(r.sorted, treeKey.compare)
	}
	return r
}

// advance moves head to the next member, and reports whether there is one.
func (r *setReader) advance() bool {
	switch {
	case r.rank == r.set.Len():
		return false
	case r.set.Packed():
		r.head = r.sorted[r.rank]
	default:
		member, _ := r.set.At(r.rank)
		r.head = treeKey{keyspace.CursorOf(member), member}
	}
	r.rank++
	return true
}

// setReaders is a min-heap of readers, ordered by their heads.
type setReaders []*setReader

func (h setReaders) Len() int { return len(h) }

func (h setReaders) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *setReaders) Push(r any) { *h = append(*h, r.(*setReader)) }

func (h setReaders) Less(i, j int) bool {
	order := h[i].head.compare(h[j].head)
	return order < 0 || order == 0 && h[i].index > h[j].index
}

func (h *setReaders) Pop() (r any) {
	last := len(*h) - 1
	r, *h = (*h)[last], (*h)[:last]
	return r
}
