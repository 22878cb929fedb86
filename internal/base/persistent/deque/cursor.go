package deque

import "github.com/drystone-store/drystone/internal/base/persistent/btree"

// Cursor caches the part of a deque that was accessed last, which is a middle chunk or one of the
// two ends. Accessing neighbouring items then needs only one search. A Cursor is valid until the
// deque's next push, pop or fork, and may not see changes that are made through other cursors.
type Cursor[T any] struct {
	Writes bool // the caller may change items, so Item copies a shared part first

	items []T
	// first is the index in the deque of items[0]. slope is 1, or -1 if items is in reverse order.
	first, slope int
}

// Item returns the item i places above the bottom one. i is at least 0 and below Len.
func Item[T any](c *Cursor[T], d *Deque[T], i int) *T {
	if at := (i - c.first) * c.slope; uint(at) < uint(len(c.items)) {
		return &c.items[at]
	}
	assert(i >= 0 && i < Len(d), "position out of a deque")
	switch top := Len(d) - len(d.top); {
	case i < len(d.bottom):
		if c.Writes {
			own(&d.bottom, &d.bottomShared)
		}
		c.items, c.first, c.slope = d.bottom, len(d.bottom)-1, -1
	case i >= top:
		if c.Writes {
			own(&d.top, &d.topShared)
		}
		c.items, c.first, c.slope = d.top, top, 1
	default:
		first := i - (i-len(d.bottom))%chunkItems
		chunk, found := btree.Get(&d.middle, d.lo+int64(first))
		assert(found, "a chunk is missing")
		if c.Writes {
			chunk = new(*chunk)
			btree.Set(&d.middle, d.lo+int64(first), chunk)
		}
		c.items, c.first, c.slope = chunk[:], first, 1
	}
	return &c.items[(i-c.first)*c.slope]
}
