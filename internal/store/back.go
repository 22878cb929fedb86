package store

import (
	"slices"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// back is what is known of an item that was given out and returned. Its row is under the position
// that the item has now.
type back struct {
	deliveries uint64
	end        End   // to which it returned
	place      int64 // its position when it was taken
}

// Record is the row of an item that returned.
func (b *back) Record(r *codec.Record) {
	r.Uvarint(&b.deliveries)
	r.Byte((*byte)(&b.end))
	r.Varint(&b.place)
}

// takenItem is an item that was taken off a stack, and will be put back.
type takenItem struct {
	value string
	back
}

// take takes the item at an end off a stack that is not empty and is being changed. It also returns
// how often the item was given out before, and its place when it was first taken.
func (s *Store) take(name string, k *stack, end End) (item string, b back) {
	if key, r, found := k.returnedAt(end); found {
		k.returns.Delete(key)
		k.countReturned(key, r, -1)
		return r.value, back{r.deliveries, slotOf(key).end, slotOf(key).place}
	}
	b, found := s.backAt(name, k, end)
	if !found {
		b.place = int64(k.outermost(end))
	} else {
		s.remove(&s.returned, numbered(name, k.outermost(end)))
	}
	return k.pop(end), b
}

// backAt says whether the item at an end of a stack that is not empty has returned into the deque.
func (s *Store) backAt(name string, k *stack, end End) (back, bool) {
	if _, _, inSlot := k.returnedAt(end); inSlot || s.returned.Len() == 0 {
		return back{}, false
	}
	row, found := s.returned.Get(numbered(name, k.outermost(end)))
	if !found {
		return back{}, false
	}
	var b back
	_ = codec.Decode(row, &b) // it was encoded here, or checked when it was restored
	return b, true
}

// put puts an item at an end of a stack that is being changed.
func (s *Store) put(k *stack, end End, item string, b back) {
	k.add(item, end)
	if b.deliveries > 0 {
		s.set(&s.returned, numbered(k.name, k.outermost(end)), codec.Encode(nil, new(b)))
	}
}

// maxPassed bounds how many items of the deque one that returns is put behind. Items return there
// only before cluster version 4, or behind an item that did.
const maxPassed = 100

// giveBack ends a lease whose item was not acknowledged. The item returns to the end from which it
// was taken, behind those that returned before it and had lain further out. So leases may end in
// any order, and the items lie as if they had never been taken. If the item was given out too
// often, it goes to the dead ones.
func (s *Store) giveBack(ctx *statemachine.Context, name string) {
	row, _ := s.leases.Get(name)
	l, _ := readLease(row)
	s.returnItem(ctx, name, l)
}

// returnItem is giveBack for a lease that has been read.
func (s *Store) returnItem(ctx *statemachine.Context, name string, l lease) {
	to, _, _ := splitNumbered(name)
	k, _ := s.stacks.Get(to)
	b := back{l.deliveries, l.end, l.place}
	if l.most > 0 && l.deliveries >= l.most {
		if dead, ok := s.deadOf(to, min(l.ends, s.now)); ok {
			k, to, b = dead, to+deadSuffix, back{end: Top}
		}
	}
	k = s.change(k)
	var passed []takenItem
	for b.deliveries > 0 && k.size() > 0 && len(passed) < maxPassed {
		outer, found := s.backAt(to, k, b.end)
		if !found || outer.end != b.end || !further(outer.place, b.place, b.end) {
			break
		}
		value, _ := s.take(to, k, b.end)
		passed = append(passed, takenItem{value, outer})
	}
	if ctx.Version >= bounded && b.deliveries > 0 && len(passed) == 0 {
		k.insert(string(l.value), b)
	} else {
		s.put(k, b.end, string(l.value), b)
	}
	for _, i := range slices.Backward(passed) {
		s.put(k, i.end, i.value, i.back)
	}
	s.changed(k)
	s.remove(&s.leases, name)
	ctx.Offer(to, 1)
}

// further says whether a position is further out than another, as seen from an end.
func further(a, b int64, end End) bool {
	if end == Top {
		return a > b
	}
	return a < b
}
