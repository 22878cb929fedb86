package store

import (
	"slices"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// A stack changes only at its ends. So these operations take the items off the nearer end, up to
// the place of the change, and put them back with their counts of deliveries.

// mayTake reports whether the command can afford to take so many items from an end.
func (s *Store) mayTake(k *stack, end End, count uint64) bool {
	for item := range k.walk(end, 0) {
		if count == 0 {
			break
		}
		if count--; !s.spend(touchCost + len(item)) {
			return false
		}
	}
	return true
}

// edit replaces the items from offset to offset+count by what change makes of them. Both lists
// begin with the item that is nearest to the top.
func (s *Store) edit(k *stack, offset, count uint64, change func([]takenItem) []takenItem) Reply {
	end, outer := Top, offset
	if below := k.size() - offset - count; below < outer {
		end, outer = Bottom, below
	}
	if !s.mayTake(k, end, outer+count) {
		return Reply{Code: TooCostly}
	}
	k = s.change(k)
	taken := make([]takenItem, outer+count)
	for i := range taken {
		taken[i].value, taken[i].back = s.take(k.name, k, end)
	}
	inner := taken[outer:]
	if end == Bottom {
		slices.Reverse(inner)
	}
	if inner = change(inner); end == Bottom {
		slices.Reverse(inner)
	}
	for _, items := range [][]takenItem{inner, taken[:outer]} {
		for _, item := range slices.Backward(items) {
			s.put(k, end, item.value, item.back)
		}
	}
	s.shrunk(k)
	return Reply{Size: k.size()}
}

// Trim deletes all items but those from one index to another, both included.
type Trim struct {
	Stack       string
	Start, Stop int64
}

// Record is its encoding.
func (c *Trim) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Varint(&c.Start)
	r.Varint(&c.Stop)
}

// Fields returns its name.
func (c *Trim) Fields() []operation.Field { return onlyName(&c.Stack) }

func (s *Store) trim(_ *statemachine.Context, c Trim) Reply {
	k, code := s.listToChange(c.Stack)
	if code != OK {
		return Reply{Code: code}
	}
	offset, count := k.span(c.Start, c.Stop)
	dropped := [...]uint64{Top: offset, Bottom: k.size() - offset - count}
	if !s.mayTake(k, Top, dropped[Top]) || !s.mayTake(k, Bottom, dropped[Bottom]) {
		return Reply{Code: TooCostly}
	}
	k = s.change(k)
	for end, n := range dropped {
		for range n {
			s.take(k.name, k, End(end))
			s.effect.took = true
		}
	}
	s.shrunk(k)
	return Reply{Size: k.size()}
}

// Remove deletes the items that equal a value. Reply.Size is how many it deleted.
type Remove struct {
	Stack string
	Value []byte
	End   End    // where the search begins
	Count uint64 // how many to delete at most; 0: all
}

// Record is its encoding.
func (c *Remove) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Bytes(&c.Value)
	r.Byte((*byte)(&c.End))
	r.Uvarint(&c.Count)
}

// Fields returns its name.
func (c *Remove) Fields() []operation.Field { return onlyName(&c.Stack) }

// search returns the offsets, from an end, of the first and last of at most count items that equal
// a value, and how many there are. A count of 0 stands for all.
func (s *Store) search(k *stack, end End, value []byte, count uint64) (
	first, last, matches uint64, code Code,
) {
	offset := uint64(0)
	for item := range k.walk(end, 0) {
		equal, affordable := s.compare(item, value)
		if !affordable {
			return 0, 0, 0, TooCostly
		}
		if equal {
			if matches++; matches == 1 {
				first = offset
			}
			if last = offset; matches == count {
				break
			}
		}
		offset++
	}
	return first, last, matches, OK
}

func (s *Store) removeItems(_ *statemachine.Context, c Remove) Reply {
	k, code := s.listToChange(c.Stack)
	if code != OK {
		return Reply{Code: code}
	}
	first, last, matches, code := s.search(k, c.End, c.Value, c.Count)
	if matches == 0 {
		return Reply{Code: code}
	}
	offset := first
	if c.End != Top {
		offset = k.size() - 1 - last
	}
	r := s.edit(k, offset, last-first+1, func(items []takenItem) []takenItem {
		return slices.DeleteFunc(items, func(i takenItem) bool { return i.value == string(c.Value) })
	})
	if r.Code == OK {
		r.Size, s.effect.took = matches, true
	}
	return r
}

// SetItem replaces the item at an index by a new one.
type SetItem struct {
	Stack string
	Index int64
	Value []byte
}

// Record is its encoding.
func (c *SetItem) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Varint(&c.Index)
	r.Bytes(&c.Value)
}

// Fields returns its name.
func (c *SetItem) Fields() []operation.Field { return onlyName(&c.Stack) }

func (s *Store) setItem(ctx *statemachine.Context, c SetItem) Reply {
	k, code := s.listToChange(c.Stack)
	if code != OK {
		return Reply{Code: code}
	}
	offset, count := k.span(c.Index, c.Index)
	switch {
	case tooLarge(ctx, c.Value):
		return Reply{Code: TooLarge}
	case count == 0:
		return Reply{Code: OutOfRange}
	case s.version >= inPlaceSince && k.returns.Len() == 0:
		return s.setInPlace(k, int(k.size()-1-offset), string(c.Value))
	}
	return s.edit(k, offset, 1, func([]takenItem) []takenItem {
		return []takenItem{{value: string(c.Value)}}
	})
}

// inPlaceSince is the cluster version from which on SetItem costs only its own item.
const inPlaceSince = 5

// setInPlace replaces the item above so many others in a stack without slots.
func (s *Store) setInPlace(k *stack, height int, item string) Reply {
	old, position := k.items.At(height), k.items.Lo()+int64(height)
	if !s.spend(touchCost + len(old) + len(item)) {
		return Reply{Code: TooCostly}
	}
	row := numbered(k.name, uint64(position))
	if _, found := s.returned.Get(row); found {
		s.remove(&s.returned, row)
	}
	k = s.change(k)
	k.items.Set(height, item)
	k.sum += k.itemHash(position, item) - k.itemHash(position, old)
	k.bytes += uint64(len(item) - len(old))
	s.changed(k)
	return Reply{Size: k.size()}
}

// Insert adds an item beside the topmost one that equals Pivot. If there is none, the code is
// OutOfRange.
type Insert struct {
	Stack        string
	Pivot, Value []byte
	Below        bool
}

// Record is its encoding.
func (c *Insert) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Bytes(&c.Pivot)
	r.Bytes(&c.Value)
	r.Bool(&c.Below)
}

// Fields returns its name.
func (c *Insert) Fields() []operation.Field { return onlyName(&c.Stack) }

func (s *Store) insertItem(ctx *statemachine.Context, c Insert) Reply {
	k, code := s.listToChange(c.Stack)
	if code != OK {
		return Reply{Code: code}
	}
	offset, _, matches, code := s.search(k, Top, c.Pivot, 1)
	switch {
	case tooLarge(ctx, c.Value):
		return Reply{Code: TooLarge}
	case code != OK:
		return Reply{Code: code}
	case matches == 0:
		return Reply{Code: OutOfRange}
	case c.Below:
		offset++
	}
	return s.edit(k, offset, 0, func([]takenItem) []takenItem {
		return []takenItem{{value: string(c.Value)}}
	})
}
