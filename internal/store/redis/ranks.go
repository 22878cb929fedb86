package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Ranks is a half-open range [From, To) of positions in a sorted set or a stream.
type Ranks struct{ From, To int }

func (s Ranks) len() int { return max(s.To-s.From, 0) }

// Page returns a part of s: it omits the first skip ranks, and keeps at most count of the rest. It
// counts from the low end, or from the high end if reverse is true.
func (s Ranks) Page(skip, count uint64, reverse bool) Ranks {
	skip = min(skip, uint64(s.len()))
	count = min(count, uint64(s.len())-skip)
	if reverse {
		return Ranks{s.To - int(skip+count), s.To - int(skip)}
	}
	return Ranks{s.From + int(skip), s.From + int(skip+count)}
}

// DictToSearch is like dict, and also charges for one search in the object.
func DictToSearch(x *Execution, of keyspace.Type, name string) (keyspace.Dict, execution.Code) {
	d, code := dict(x, of, name)
	if code == execution.OK && !x.ChargeWork(execution.Members, 1) {
		code = execution.TooManyMembers
	}
	return d, code
}

const sortedTrees = 2

// TreeCount returns the number of trees that store d: two for a sorted set, and otherwise one. A
// change of one member is charged as that many execution.Members.
func TreeCount(d *keyspace.Dict) int {
	if d.Type() == keyspace.SortedSet {
		return sortedTrees
	}
	return 1
}

// Walk calls visit for each member of d with a rank in s, and stops if visit returns false. It
// reports whether all calls returned true.
func Walk(d *keyspace.Dict, s Ranks, reverse bool, visit func(member, value string) bool) bool {
	left, ok := s.len(), true
	step := func(member, value string) bool {
		left, ok = left-1, visit(member, value)
		return ok && left > 0
	}
	if left > 0 && reverse {
		d.BackwardFrom(s.To - 1)(step)
	} else if left > 0 {
		d.From(s.From)(step)
	}
	return ok
}

// removeRanks removes the members of d with ranks in s, or none if that would exceed a limit. If it
// is cheaper, it rebuilds d from the remaining members. The caller must save d.
//
// Each removed member is charged as one tree search, although a sorted set has two trees. The
// search in the tree of scores is nearly free: the removed members are neighbours there, so the
// path is already in the CPU cache.
func removeRanks(x *Execution, d *keyspace.Dict, s Ranks) execution.Code {
	pay := func(member, _ string) bool { return x.ChargeWork(execution.Cost, len(member)) }
	searches := s.len()
	if !d.Packed() {
		searches = min(searches, TreeCount(d)*(d.Len()-s.len()))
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
		if !Walk(d, s, false, pay) {
			return execution.TooCostly
		}
		d.DeleteRange(s.From, s.len())
	default:
		if !Walk(d, Ranks{0, s.From}, false, pay) || !Walk(d, Ranks{s.To, d.Len()}, false, pay) {
			return execution.TooCostly
		}
		d.RebuildWithout(s.From, s.len())
	}
	return execution.OK
}
