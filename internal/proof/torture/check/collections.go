package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// This file is the checker's own model of collections. It computes replies directly in the form
// that Redis clients see, because a request history records them in that form. It shares no code
// with the store.

// collection is a hash, a set, a sorted set or a stream. It maps each member to a number: the
// field's value in a hash, 0 in a set, the score in a sorted set, and the entry's position in a
// stream. A stream's entries have unique values, which serve as the members.
type collection map[string]int64

// stepCollection executes an operation on a collection, and returns its result. It changes t in
// place, so t must be the caller's private copy.
func (t things) stepCollection(s *history.Step) history.Result {
	c := collection{}
	// The map is stored as a pointer, because things.equal compares with ==.
	if was, found := t[s.Thing()].(*collection); found {
		maps.Copy(c, *was)
	}
	var r history.Result
	for _, value := range c.do(s) {
		r.Values = append(r.Values, fmt.Sprint(value))
	}
	if t[s.Thing()] = &c; len(c) == 0 {
		delete(t, s.Thing())
	}
	return r
}

func (c collection) do(s *history.Step) (reply []any) {
	size := len(c)
	switch s.Do {
	case history.HIncrBy, history.ZIncrBy:
		c[s.Value] += s.By
		return []any{c[s.Value]}
	case history.SAdd:
		c[s.Value] = 0
		return []any{len(c) - size}
	case history.HDel, history.SRem:
		delete(c, s.Value)
		return []any{size - len(c)}
	case history.XAdd:
		c[s.Value] = int64(size)
		return []any{fmt.Sprint("1-", size)}
	case history.Unlink:
		clear(c)
		return []any{min(size, 1)}
	}
	members := slices.Sorted(maps.Keys(c))
	if s.Do != history.HGetAll {
		slices.SortStableFunc(members, func(a, b string) int { return cmp.Compare(c[a], c[b]) })
	}
	for _, member := range members {
		switch number := c[member]; s.Do {
		case history.ZPopMin:
			if delete(c, member); s.WaitMs > 0 {
				return []any{s.Collection, member, number}
			}
			return []any{member, number}
		case history.SMembers:
			reply = append(reply, member)
		case history.XRange:
			reply = append(reply, fmt.Sprint("1-", number), "v", member)
		default:
			reply = append(reply, member, number)
		}
	}
	return reply
}
