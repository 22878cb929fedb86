package redis

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// sample pays for count random members of an object, and returns them with their values.
func (c *call) sample(d *keyspace.Dict, count int, distinct bool) iter.Seq2[string, string] {
	x := c.unchecked
	if distinct && count == d.Len() {
		return d.From(0)
	}
	// A View has no limit of its own, and the data does not bound this count.
	c.require(count <= max(MaxMembers, x.StepsLeft()/execution.MemberSteps), execution.TooManyMembers)
	c.require(!distinct || x.ChargeBytes(execution.Temporary, count*drawBytes), execution.TooCostly)
	return func(yield func(string, string) bool) {
		for rank := range drawRanks(c.seed(), d.Len(), count, distinct) {
			c.require(x.ChargeWork(execution.Members, 1), execution.TooManyMembers)
			if !yield(d.At(rank)) {
				return
			}
		}
	}
}

// sources returns sorted sets and sets to be combined, in the order of their names.
func (c *call) sources(names [][]byte) []weighted {
	c.paySteps(len(names) * sourceSteps)
	for _, name := range names {
		c.allowed(name)
	}
	all, code := sourcesOf(c.unchecked, names)
	c.check(code)
	return all
}

// countCommon returns how many members are in all sources, up to a limit unless that is 0.
func (c *call) countCommon(sources []weighted, limit int64) (count int64) {
	sortBySize(sources)
	f := setFilter{x: c.unchecked, inAll: true}
	for _, s := range sources[1:] {
		f.searched = append(f.searched, s.Dict)
	}
	for member := range sources[0].From(0) {
		if f.passes(member) {
			count++
			if count == limit {
				break
			}
		}
		c.check(f.code)
	}
	return count
}

// difference yields the members that only the first source has, with their scores.
func (c *call) difference(sources []weighted) iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		f, first := setFilter{x: c.unchecked, seen: map[string]bool{}}, sources[0]
		sortBySize(sources[1:])
		for _, s := range sources[1:] {
			if s.Len() < first.Len() && len(f.seen)+s.Len() <= maxSeenMembers {
				f.pass(s.Dict, true, func(string) execution.Code { return execution.OK })
			} else {
				f.searched = append(f.searched, s.Dict)
			}
		}
		for member, value := range first.From(0) {
			if f.passes(member) && !yield(member, first.score(value)) {
				return
			}
			c.check(f.code)
		}
	}
}

// combine adds the union or the intersection of some sources to a result.
func (c *call) combine(how *CombineScored, sources []weighted, result scoredResult) {
	c.check(how.combine(c.unchecked, sources, result))
}

// scoredReply is a scoredResult that becomes a reply. It shares its members with the sources.
type scoredReply struct {
	call     *call
	admitted int
	members  []scoredMember
}

type scoredMember struct {
	member string
	score  float64
}

func (r *scoredReply) admit(member string) bool {
	x := r.call.unchecked
	r.admitted++
	return x.ChargeBytes(execution.Temporary, r.admitted*sortBytes) &&
		x.ChargeWork(execution.Steps, sortSteps) &&
		x.ChargeWork(execution.Cost, len(member))
}

func (r *scoredReply) add(member string, score float64) {
	r.members = append(r.members, scoredMember{member, score})
}

// send replies with the members in the order of a sorted set.
func (r *scoredReply) send(withScores bool) {
	slices.SortFunc(r.members, func(a, b scoredMember) int {
		if a.score != b.score {
			return cmp.Compare(a.score, b.score)
		}
		return strings.Compare(a.member, b.member)
	})
	r.call.replyMembers(keyspace.SortedSet, len(r.members), withScores,
		func(yield func(string, string) bool) {
			for _, m := range r.members {
				yield(m.member, EncodeScore(m.score))
			}
		})
}

// replyMembers replies with the count members of a sequence from a hash or a sorted set.
func (c *call) replyMembers(
	of keyspace.Type, count int, withValues bool, members iter.Seq2[string, string],
) {
	if !withValues {
		c.replyArray(count)
		for member := range members {
			c.replyString(member)
		}
		return
	}
	c.replyPairs(count)
	for member, value := range members {
		c.replyPairKey(member)
		if of == keyspace.SortedSet {
			c.replyDouble(DecodeScore(value))
		} else {
			c.replyString(value)
		}
	}
}
