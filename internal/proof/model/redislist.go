package model

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
)

// list returns a copy of the named stack, which the caller may change. The code is OK if the stack
// has items. If the name is unused or the stack is empty, it returns an empty stack and
// NoSuchStack. If the name has another type, it returns nil and WrongType.
func (r redisRules) list(name string) (*Stack, execution.Code) {
	s := r.Stack(r.ctx.Index, name)
	switch {
	case s.Size() > 0:
		return s.clone(), execution.OK
	case r.get(name) != nil:
		return nil, execution.WrongType
	}
	now := s.clone()
	now.Expires, now.Transient = 0, now.Transient || s == nil
	return now, execution.NoSuchStack
}

// putList stores a changed list. An empty list loses its expiry time. An empty list is also
// deleted, if a Redis command has created it (Transient) and it has no reserved or delayed items.
func (r redisRules) putList(name string, s *Stack) execution.Reply {
	if s.Size() == 0 {
		s.Expires = 0
	}
	if r.put(name, s); s.Size() == 0 && s.Transient && !r.hasHidden(name) {
		r.put(name, nil)
	}
	return execution.Reply{Size: s.Size()}
}

// mustWait reports whether a blocking command, such as a pop, must wait because it finds no item.
func (r redisRules) mustWait(argument any) bool {
	var names []string
	switch c := argument.(type) {
	case handlers.AwaitGroup:
		return r.newGroupCall(c.Words).mustWait()
	case native.Pop:
		names = []string{c.Stack}
	case redis.Move:
		names = []string{c.From}
	case redis.PopAny:
		names = c.Names()
	case redis.PopScored:
		names = c.Names()
	}
	return !slices.ContainsFunc(names, func(name string) bool { return r.get(name) != nil })
}

func (r redisRules) doToList(argument any) execution.Reply {
	switch c := argument.(type) {
	case native.Push:
		s, code := r.list(c.Stack)
		if r.tooLarge(c.Values...) {
			return refuse(execution.TooLarge)
		} else if code == execution.WrongType || code != execution.OK && c.MustExist {
			return refuse(code)
		}
		s, reply := s.push(c, r.ctx)
		reply.Created = r.raw(c.Stack) == nil
		r.putList(c.Stack, s)
		return reply
	case native.Pop:
		return r.pop(c)
	case redis.PopAny:
		for _, name := range c.Names() {
			if r.get(name) != nil {
				reply := r.pop(native.Pop{Stack: name, End: c.End, Count: c.Count})
				if reply.Code == execution.OK {
					reply.Name = name
				}
				return reply
			}
		}
		return refuse(execution.NoSuchStack)
	case redis.Move:
		return r.move(c)
	case redis.Range:
		return r.withList(c.Stack, func(s *Stack) (reply execution.Reply) {
			from, to := s.span(c.Start, c.Stop)
			reply.Values = s.values(keyspace.Top)[from:to]
			return reply
		})
	case redis.Find:
		return r.withList(c.Stack, func(s *Stack) execution.Reply { return s.findAll(c) })
	}
	return r.editList(argument)
}

// withList calls do with a copy of a list that has items.
func (r redisRules) withList(name string, do func(*Stack) execution.Reply) execution.Reply {
	s, code := r.list(name)
	if code != execution.OK {
		return refuse(code)
	}
	return do(s)
}

func (r redisRules) pop(c native.Pop) execution.Reply {
	if s := r.Stack(r.ctx.Index, c.Stack); s != nil && s.Size() == 0 && c.Count > 0 {
		return execution.Reply{}
	}
	return r.withList(c.Stack, func(s *Stack) execution.Reply {
		var jobs []execution.TakenJob
		var reply execution.Reply
		taken := s.takeMany(c.End, int(min(c.Count, s.Size())))
		for i, item := range taken {
			reply.Values = append(reply.Values, item.Value)
			if job := withoutGroup(item.Job); job != (keyspace.Job{}) || item.Deliveries > 0 {
				jobs = append(jobs, execution.TakenJob{Index: uint64(i), Deliveries: item.Deliveries, Job: job})
			}
		}
		s.passTurn(c.Stack, taken...)
		reply.Size = s.Size()
		r.reportTaken(&reply, s.Expires, s.Size() == 0, jobs)
		if c.Count > 0 {
			r.putList(c.Stack, s)
		}
		return reply
	})
}

// takeMany takes count items off an end, and returns them in the order in which it took them.
func (s *Stack) takeMany(end keyspace.End, count int) (taken []Item) {
	for range count {
		taken = append(taken, s.take(end))
	}
	return taken
}

// withoutGroup returns the job without its job group. A job leaves its group when a Redis command
// removes or moves it.
func withoutGroup(job keyspace.Job) keyspace.Job {
	job.Group = keyspace.JobGroup{}
	return job
}

// reportTaken adds reply.Taken to a pop that has removed something: the key's expiry time, and the
// jobs of the removed items. The node needs these details if it must put the items back.
func (r redisRules) reportTaken(
	reply *execution.Reply, expires uint64, emptied bool, jobs []execution.TakenJob,
) {
	if r.ctx.Version >= api.ReturnDetailsSince && len(reply.Values) > 0 &&
		(expires > 0 || len(jobs) > 0) {
		reply.Taken = &execution.Taken{Expires: expires, Emptied: expires > 0 && emptied, Jobs: jobs}
	}
}

func (r redisRules) move(c redis.Move) execution.Reply {
	return r.withList(c.From, func(from *Stack) execution.Reply {
		to, code := r.list(c.To)
		if code == execution.WrongType {
			return refuse(code)
		}
		item := from.take(c.FromEnd)
		from.passTurn(c.From, item)
		if c.From == c.To {
			to = from
		} else {
			r.putList(c.From, from)
		}
		to.add(c.To, Item{Value: item.Value, Job: withoutGroup(item.Job)}.arriving(r.ctx, 0), c.ToEnd)
		return execution.Reply{Size: r.putList(c.To, to).Size, Values: [][]byte{item.Value}}
	})
}

func (r redisRules) editList(argument any) execution.Reply {
	replace := func(name string, s *Stack, from, to int, value []byte) execution.Reply {
		inherit := func(i Item) Item { return Item{Value: value, Since: i.Since, Detailed: i.Detailed} }
		if from < to && !slices.ContainsFunc(s.Items, func(i Item) bool { return i.InSlot }) {
			old := s.Items[len(s.Items)-to]
			s.Items[len(s.Items)-to] = inherit(old)
			s.passTurn(name, old)
			return r.putList(name, s)
		}
		s.edit(name, from, to, func(passed, replaced []Item) []Item {
			all := slices.Concat([]Item{{Since: r.ctx.LogTime}}, passed, replaced)
			return []Item{inherit(all[len(all)-1])}
		})
		return r.putList(name, s)
	}
	switch c := argument.(type) {
	case redis.Trim:
		return r.withList(c.Stack, func(s *Stack) execution.Reply {
			from, to := s.span(c.Start, c.Stop)
			below := s.takeMany(keyspace.Bottom, len(s.Items)-to)
			above := s.takeMany(keyspace.Top, from)
			s.passTurn(c.Stack, slices.Concat(above, below)...)
			return r.putList(c.Stack, s)
		})
	case redis.SetItem:
		return r.withList(c.Stack, func(s *Stack) execution.Reply {
			from, to := s.span(c.Index, c.Index)
			if r.tooLarge(c.Value) {
				return refuse(execution.TooLarge)
			} else if from == to {
				return refuse(execution.OutOfRange)
			}
			return replace(c.Stack, s, from, to, c.Value)
		})
	case redis.Insert:
		return r.withList(c.Stack, func(s *Stack) execution.Reply {
			at := s.indexes(c.Pivot, keyspace.Top, 0)
			if r.tooLarge(c.Value) {
				return refuse(execution.TooLarge)
			} else if len(at) == 0 {
				return refuse(execution.OutOfRange)
			} else if c.Below {
				at[0]++
			}
			return replace(c.Stack, s, at[0], at[0], c.Value)
		})
	}
	c := argument.(redis.Remove)
	return r.withList(c.Stack, func(s *Stack) execution.Reply {
		at := first(s.indexes(c.Value, c.End, 0), c.Count)
		if len(at) > 0 {
			s.edit(c.Stack, slices.Min(at), slices.Max(at)+1, func(_, items []Item) []Item {
				return slices.DeleteFunc(items, func(i Item) bool { return bytes.Equal(i.Value, c.Value) })
			})
			r.putList(c.Stack, s)
		}
		return execution.Reply{Size: uint64(len(at))}
	})
}

// first returns the first count elements, or all if count is 0.
func first[T any](all []T, count uint64) []T {
	if count == 0 {
		return all
	}
	return all[:min(count, uint64(len(all)))]
}

// values returns the values of all items, beginning at the given end.
func (s *Stack) values(end keyspace.End) (all [][]byte) {
	for _, item := range s.Items {
		all = append(all, item.Value)
	}
	if end == keyspace.Top {
		slices.Reverse(all)
	}
	return all
}

// span converts Redis's inclusive indexes to a half-open range of offsets from the top.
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

// indexes returns the offsets from the top of the items that equal value. It searches the first
// maxItems items from the given end, or all items if maxItems is 0.
func (s *Stack) indexes(value []byte, end keyspace.End, maxItems uint64) (all []int) {
	for i, v := range first(s.values(end), maxItems) {
		if end == keyspace.Bottom {
			i = len(s.Items) - 1 - i
		}
		if bytes.Equal(v, value) {
			all = append(all, i)
		}
	}
	return all
}

func (s *Stack) findAll(q redis.Find) (reply execution.Reply) {
	all := s.indexes(q.Value, q.End, q.MaxItems)
	for _, index := range first(all[min(q.Skip, uint64(len(all))):], q.Count) {
		reply.Values = append(reply.Values, []byte(strconv.Itoa(index)))
	}
	return reply
}

// edit replaces the items at the offsets [from, to) from the top with the result of change. To
// reach them, it takes off all items between them and the nearer end of the stack, and afterwards
// puts those back at new positions. change receives those outer items as passed, and the items to
// replace as items.
func (s *Stack) edit(name string, from, to int, change func(passed, items []Item) []Item) {
	end, outer := keyspace.Top, from
	if below := len(s.Items) - to; below < outer {
		end, outer = keyspace.Bottom, below
	}
	taken := s.takeMany(end, outer+to-from)
	passed := taken[:outer:outer]
	changed := change(passed, slices.Clone(taken[outer:]))
	for _, item := range slices.Backward(append(passed, changed...)) {
		s.add(name, item, end)
	}
	s.passTurn(name, taken[outer:]...)
}
