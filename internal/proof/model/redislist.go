package model

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/store"
)

// list returns a copy of a stack that may be changed, and the code of an operation that needs
// items.
func (r redis) list(name string) (*Stack, store.Code) {
	s := r.Stack(r.ctx.Index, name)
	switch {
	case s.Size() > 0:
		return s.clone(), store.OK
	case r.get(name) != nil:
		return nil, store.WrongType
	}
	now := s.clone()
	now.Expires, now.Transient = 0, now.Transient || s == nil
	return now, store.NoSuchStack
}

// putList stores a changed list. An emptied one loses its deadline, or goes.
func (r redis) putList(name string, s *Stack) store.Reply {
	if s.Size() == 0 {
		s.Expires = 0
	}
	if r.put(name, s); s.Size() == 0 && s.Transient && len(s.Leases) == 0 {
		r.put(name, nil)
	}
	return store.Reply{Size: s.Size()}
}

// mustWait reports whether a blocking write finds no item.
func (r redis) mustWait(argument any) bool {
	var names []string
	switch c := argument.(type) {
	case store.Pop:
		names = []string{c.Stack}
	case store.Move:
		names = []string{c.From}
	case store.PopAny:
		names = c.Names()
	}
	return !slices.ContainsFunc(names, func(name string) bool { return r.get(name) != nil })
}

func (r redis) doToList(argument any) store.Reply {
	switch c := argument.(type) {
	case store.Push:
		s, code := r.list(c.Stack)
		if r.tooLarge(c.Values...) {
			return refuse(store.TooLarge)
		} else if code == store.WrongType || code != store.OK && c.MustExist {
			return refuse(code)
		}
		s, reply := s.push(c, r.ctx.Settings.MaxValueBytes)
		reply.Created = r.raw(c.Stack) == nil
		r.putList(c.Stack, s)
		return reply
	case store.Pop:
		return r.pop(c)
	case store.PopAny:
		for _, name := range c.Names() {
			if r.get(name) != nil {
				reply := r.pop(store.Pop{Stack: name, End: c.End, Count: c.Count})
				if reply.Code == store.OK {
					reply.Next = name
				}
				return reply
			}
		}
		return refuse(store.NoSuchStack)
	case store.Move:
		return r.move(c)
	case store.Range:
		return r.withList(c.Stack, func(s *Stack) (reply store.Reply) {
			from, to := s.span(c.Start, c.Stop)
			reply.Values = s.values(store.Top)[from:to]
			return reply
		})
	case store.Find:
		return r.withList(c.Stack, func(s *Stack) store.Reply { return s.findAll(c) })
	}
	return r.editList(argument)
}

// withList calls do with a copy of a list that has items.
func (r redis) withList(name string, do func(*Stack) store.Reply) store.Reply {
	s, code := r.list(name)
	if code != store.OK {
		return refuse(code)
	}
	return do(s)
}

func (r redis) pop(c store.Pop) store.Reply {
	if s := r.Stack(r.ctx.Index, c.Stack); s != nil && s.Size() == 0 && c.Count > 0 {
		return store.Reply{}
	}
	return r.withList(c.Stack, func(s *Stack) store.Reply {
		s, reply := s.Do(c, r.ctx)
		if c.Count > 0 {
			r.putList(c.Stack, s)
		}
		return reply
	})
}

func (r redis) move(c store.Move) store.Reply {
	return r.withList(c.From, func(from *Stack) store.Reply {
		to, code := r.list(c.To)
		if code == store.WrongType {
			return refuse(code)
		}
		value := from.take(c.FromEnd).Value
		if c.From == c.To {
			to = from
		} else {
			r.putList(c.From, from)
		}
		to.put(Item{Value: value}, c.ToEnd)
		return store.Reply{Size: r.putList(c.To, to).Size, Values: [][]byte{value}}
	})
}

func (r redis) editList(argument any) store.Reply {
	replace := func(name string, s *Stack, from, to int, value []byte) store.Reply {
		s.edit(from, to, func([]Item) []Item { return []Item{{Value: value}} })
		return r.putList(name, s)
	}
	switch c := argument.(type) {
	case store.Trim:
		return r.withList(c.Stack, func(s *Stack) store.Reply {
			from, to := s.span(c.Start, c.Stop)
			for range len(s.Items) - to {
				s.take(store.Bottom)
			}
			for range from {
				s.take(store.Top)
			}
			return r.putList(c.Stack, s)
		})
	case store.SetItem:
		return r.withList(c.Stack, func(s *Stack) store.Reply {
			from, to := s.span(c.Index, c.Index)
			if r.tooLarge(c.Value) {
				return refuse(store.TooLarge)
			} else if from == to {
				return refuse(store.OutOfRange)
			}
			return replace(c.Stack, s, from, to, c.Value)
		})
	case store.Insert:
		return r.withList(c.Stack, func(s *Stack) store.Reply {
			at := s.indexes(c.Pivot, store.Top, 0)
			if r.tooLarge(c.Value) {
				return refuse(store.TooLarge)
			} else if len(at) == 0 {
				return refuse(store.OutOfRange)
			} else if c.Below {
				at[0]++
			}
			return replace(c.Stack, s, at[0], at[0], c.Value)
		})
	}
	c := argument.(store.Remove)
	return r.withList(c.Stack, func(s *Stack) store.Reply {
		at := first(s.indexes(c.Value, c.End, 0), c.Count)
		if len(at) > 0 {
			s.edit(slices.Min(at), slices.Max(at)+1, func(items []Item) []Item {
				return slices.DeleteFunc(items, func(i Item) bool { return bytes.Equal(i.Value, c.Value) })
			})
			r.putList(c.Stack, s)
		}
		return store.Reply{Size: uint64(len(at))}
	})
}

// first returns the first count elements, or all if count is 0.
func first[T any](all []T, count uint64) []T {
	if count == 0 {
		return all
	}
	return all[:min(count, uint64(len(all)))]
}

// values returns the values from an end.
func (s *Stack) values(end store.End) (all [][]byte) {
	for _, item := range s.Items {
		all = append(all, item.Value)
	}
	if end == store.Top {
		slices.Reverse(all)
	}
	return all
}

// span turns Redis's indexes into a range of offsets from the top.
func (s *Stack) span(start, stop int64) (from, to int) {
	size := int64(len(s.Items))
	if start < 0 {
		start += size
	}
	if stop < 0 {
		stop += size
	}
	if start, stop = max(start, 0), min(stop, size-1); start > stop {
		return 0, 0
	}
	return int(start), int(stop + 1)
}

// indexes returns the offsets from the top of the items with a value. It compares the first
// maxItems from an end, or all if that is 0.
func (s *Stack) indexes(value []byte, end store.End, maxItems uint64) (all []int) {
	for i, v := range first(s.values(end), maxItems) {
		if end == store.Bottom {
			i = len(s.Items) - 1 - i
		}
		if bytes.Equal(v, value) {
			all = append(all, i)
		}
	}
	return all
}

func (s *Stack) findAll(q store.Find) (reply store.Reply) {
	all := s.indexes(q.Value, q.End, q.MaxItems)
	for _, index := range first(all[min(q.Skip, uint64(len(all))):], q.Count) {
		reply.Values = append(reply.Values, []byte(strconv.Itoa(index)))
	}
	return reply
}

// edit replaces a range of offsets from the top by what change makes of its items. The items
// between it and the nearer end get new positions.
func (s *Stack) edit(from, to int, change func([]Item) []Item) {
	end, outer := store.Top, from
	if below := len(s.Items) - to; below < outer {
		end, outer = store.Bottom, below
	}
	var taken []Item
	for range outer + to - from {
		taken = append(taken, s.take(end))
	}
	for _, item := range slices.Backward(append(taken[:outer:outer], change(taken[outer:])...)) {
		item.InSlot = false
		s.put(item, end)
	}
}
