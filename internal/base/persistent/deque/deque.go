// Package deque has a double-ended queue that forks in constant time. Package persistent has the
// rules of forks, and explains why the operations are functions.
package deque

import (
	"iter"
	"slices"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// chunkItems is how many items move between an end of a Deque and its middle at a time. An end
// holds at most twice as many, and one chunk after every move, so that no sequence of pushes and
// pops moves more often than once in chunkItems of them.
const chunkItems = 64

// Deque is a sequence with two ends, bottom and top. Items have positions that never change while
// they are in it: the first one pushed has position 0, each one on top the next higher, each one
// at the bottom the next lower. Pushing and popping takes amortised constant time, At takes
// O(log n). The zero Deque is empty and ready.
type Deque[T any] struct {
	lo, hi int64 // positions [lo, hi) are taken
	// From bottom to top: the items of bottom, from its end to its start, then the full chunks of
	// middle, then the items of top. Outermost items are last, where slices grow.
	bottom, top []T
	// middle maps the position of a chunk's first item to the chunk, which is never changed.
	// Its chunks cover [midLo, midHi).
	middle       btree.Map[int64, *[chunkItems]T]
	midLo, midHi int64
	// Whether bottom and top share memory with the deque this one was forked from.
	bottomShared, topShared bool
}

// NewAt returns an empty deque whose first item, pushed on top, will have position lo.
func NewAt[T any](lo int64) Deque[T] { return Deque[T]{lo: lo, hi: lo} }

// NewOf returns a deque with one item at a position, and with the capacity for another on top.
func NewOf[T any](position int64, item T) Deque[T] {
	return Deque[T]{lo: position, hi: position + 1, top: append(make([]T, 0, 2), item)}
}

// Len returns the number of items.
func Len[T any](d *Deque[T]) int { return int(d.hi - d.lo) }

// Lo returns the position of the item at the bottom; Hi is one above that of the item on top.
func Lo[T any](d *Deque[T]) int64 { return d.lo }

// Hi returns the position that the next item on top will have.
func Hi[T any](d *Deque[T]) int64 { return d.hi }

// Fork returns a deque with the same content that may be changed; d may only be read from now on.
// It takes constant time.
func Fork[T any](d *Deque[T]) Deque[T] {
	fork := *d
	fork.middle = btree.Fork(&d.middle)
	fork.bottomShared, fork.topShared = true, true
	return fork
}

// PushTop adds v on top.
func PushTop[T any](d *Deque[T], v T) {
	own(&d.top, &d.topShared)
	if len(d.top) == 2*chunkItems {
		at := d.hi - 2*chunkItems
		if d.midLo == d.midHi {
			d.midLo, d.midHi = at, at
		}
		assert(d.midHi == at, "the top end does not join the middle")
		btree.Set(&d.middle, at, (*[chunkItems]T)(slices.Clone(d.top[:chunkItems])))
		d.midHi += chunkItems
		d.top = slices.Delete(d.top, 0, chunkItems)
	}
	d.top = append(d.top, v)
	d.hi++
}

// PushBottom adds v at the bottom.
func PushBottom[T any](d *Deque[T], v T) {
	own(&d.bottom, &d.bottomShared)
	if len(d.bottom) == 2*chunkItems {
		at := d.lo + chunkItems
		if d.midLo == d.midHi {
			d.midLo, d.midHi = at+chunkItems, at+chunkItems
		}
		assert(d.midLo == at+chunkItems, "the bottom end does not join the middle")
		chunk := (*[chunkItems]T)(slices.Clone(d.bottom[:chunkItems]))
		slices.Reverse(chunk[:])
		btree.Set(&d.middle, at, chunk)
		d.midLo = at
		d.bottom = slices.Delete(d.bottom, 0, chunkItems)
	}
	d.bottom = append(d.bottom, v)
	d.lo--
}

// PopTop removes the item on top and returns it. The deque must not be empty.
func PopTop[T any](d *Deque[T]) T {
	assert(d.lo < d.hi, "pop from an empty deque")
	compact(d)
	if len(d.top) == 0 && d.midLo < d.midHi {
		d.midHi -= chunkItems
		d.top, d.topShared = slices.Clone(take(d, d.midHi)[:]), false
		release(&d.bottom)
	}
	d.hi--
	if len(d.top) == 0 {
		own(&d.bottom, &d.bottomShared)
		return popFirst(&d.bottom)
	}
	own(&d.top, &d.topShared)
	v := popLast(&d.top)
	release(&d.top)
	return v
}

// PopBottom removes the item at the bottom and returns it. The deque must not be empty.
func PopBottom[T any](d *Deque[T]) T {
	assert(d.lo < d.hi, "pop from an empty deque")
	compact(d)
	if len(d.bottom) == 0 && d.midLo < d.midHi {
		own(&d.bottom, &d.bottomShared)
		d.bottom = append(d.bottom, take(d, d.midLo)[:]...)
		slices.Reverse(d.bottom)
		d.midLo += chunkItems
	}
	d.lo++
	if len(d.bottom) == 0 {
		own(&d.top, &d.topShared)
		return popFirst(&d.top)
	}
	own(&d.bottom, &d.bottomShared)
	v := popLast(&d.bottom)
	if d.midLo == d.midHi { // else the next chunk reuses the memory: a queue makes no garbage here
		release(&d.bottom)
	}
	return v
}

// At returns the item i places above the bottom one. i is at least 0 and below Len.
func At[T any](d *Deque[T], i int) T { return *Item(&Cursor[T]{}, d, i) }

// Set replaces the item i places above the bottom one. i is at least 0 and below Len.
func Set[T any](d *Deque[T], i int, v T) { *Item(&Cursor[T]{Writes: true}, d, i) = v }

// All yields the items from the bottom to the top.
func All[T any](d *Deque[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := len(d.bottom) - 1; i >= 0; i-- {
			if !yield(d.bottom[i]) {
				return
			}
		}
		for _, chunk := range btree.All(&d.middle) {
			for i := range chunk {
				if !yield(chunk[i]) {
					return
				}
			}
		}
		for i := range d.top {
			if !yield(d.top[i]) {
				return
			}
		}
	}
}

// take removes the chunk at a position from the middle.
func take[T any](d *Deque[T], at int64) *[chunkItems]T {
	chunk, found := btree.Get(&d.middle, at)
	assert(found, "a chunk is missing")
	btree.Delete(&d.middle, at)
	return chunk
}

// own makes an end's slice one that may be written to.
func own[T any](end *[]T, shared *bool) {
	if *shared {
		*end, *shared = append(make([]T, 0, len(*end)+1), *end...), false // a push often follows
	}
}

// popLast removes the outermost item of an end. What it leaves is zeroed, for the collector.
func popLast[T any](end *[]T) T {
	var zero T
	last := len(*end) - 1
	v := (*end)[last]
	(*end)[last] = zero
	*end = (*end)[:last]
	return v
}

// popFirst removes the innermost item of an end: it is the other end's outermost one when there
// is nothing between them.
func popFirst[T any](end *[]T) T {
	v := (*end)[0]
	*end = slices.Delete(*end, 0, 1) // reslicing would hide the unused memory from compact
	release(end)
	return v
}

// compact frees the spare capacity of the ends if that is large for the number of items.
func compact[T any](d *Deque[T]) {
	if cap(d.bottom)+cap(d.top) > 3*Len(d)+4 {
		d.bottom, d.top = append([]T(nil), d.bottom...), append([]T(nil), d.top...)
		d.bottomShared, d.topShared = false, false
	}
}

// release gives up the memory of an end that became empty, so that a million emptied deques cost
// their headers only.
func release[T any](end *[]T) {
	if len(*end) == 0 && cap(*end) > 4 {
		*end = nil
	}
}

// assert panics with msg unless ok.
func assert(ok bool, msg string) {
	if !ok {
		panic("deque: " + msg)
	}
}
