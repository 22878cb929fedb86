package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// A history has the replies about collections as Redis clients see them, so their model works on
// those, and shares no code with the store.

// collection is a hash, a set, a sorted set or a stream. It has a number for each member: its
// value, 0, its score, or its position. The entries of a stream have unique values.
type collection map[string]int64

// stepCollection executes an operation on a collection. It changes t, which is not shared yet.
func (t things) stepCollection(s *history.Step) history.Result {
	c := collection{}
	if was, found := t[s.Thing()].(*collection); found { // a pointer, because things are compared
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
