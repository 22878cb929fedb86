package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// ranks is a part of a sorted set or a stream: from one rank up to, but not including, another.
type ranks struct{ from, to int }

func (s ranks) len() int { return max(s.to-s.from, 0) }

// page returns at most count of the ranks after skipping some, from the low or from the high end.
func (s ranks) page(skip, count uint64, reverse bool) ranks {
	skip = min(skip, uint64(s.len()))
	count = min(count, uint64(s.len())-skip)
	if reverse {
		return ranks{s.to - int(skip+count), s.to - int(skip)}
	}
	return ranks{s.from + int(skip), s.from + int(skip+count)}
}

// dictToSearch is like dict, and pays for one search.
func dictToSearch(x *Execution, of keyspace.Type, name string) (keyspace.Dict, execution.Code) {
	d, code := dict(x, of, name)
	if code == execution.OK && !x.ChargeWork(execution.Members, 1) {
		code = execution.TooManyMembers
	}
	return d, code
}

const sortedTrees = 2

// touches returns how many execution.Members one change counts. A sorted set has two trees.
func touches(d *keyspace.Dict) int {
	if d.Type() == keyspace.SortedSet {
		return sortedTrees
	}
	return 1
}

// walk visits some members until visit returns false, and reports whether that never happened.
func walk(d *keyspace.Dict, s ranks, reverse bool, visit func(member, value string) bool) bool {
	left, ok := s.len(), true
	step := func(member, value string) bool {
		left, ok = left-1, visit(member, value)
		return ok && left > 0
	}
	if left > 0 && reverse {
		d.BackwardFrom(s.to - 1)(step)
	} else if left > 0 {
		d.From(s.from)(step)
	}
	return ok
}

// removeRanks removes some members, or none if that exceeds a limit. The caller saves the object.
// It rebuilds the object from the members that stay if that is cheaper. A removed member counts as
// one search, also in a sorted set, because its neighbour has left the path by score in the cache.
func removeRanks(x *Execution, d *keyspace.Dict, s ranks) execution.Code {
	pay := func(member, _ string) bool { return x.ChargeWork(execution.Cost, len(member)) }
	searches := s.len()
	if !d.Packed() {
		searches = min(searches, touches(d)*(d.Len()-s.len()))
	}
	switch {
	case s.len() == 0:
	case s.len() == d.Len():
		d.DeleteRange(0, d.Len())
	case !x.Rules.StepPrices:
		return removeRanksV5(x, d, s)
	case !x.ChargeWork(execution.Members, searches):
		return execution.TooManyMembers
	case d.Len() > cachedMembers && !x.ChargeWork(execution.Steps, searches*uncachedSteps):
		return execution.TooCostly
	case searches == s.len():
		if !walk(d, s, false, pay) {
			return execution.TooCostly
		}
		d.DeleteRange(s.from, s.len())
	default:
		if !walk(d, ranks{0, s.from}, false, pay) || !walk(d, ranks{s.to, d.Len()}, false, pay) {
			return execution.TooCostly
		}
		d.RebuildWithout(s.from, s.len())
	}
	return execution.OK
}
