package checked

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Sample charges for count random members of an object, and returns them with their values.
func (c *Call) Sample(d *keyspace.Dict, count int, distinct bool) iter.Seq2[string, string] {
	x := c.unchecked
	if distinct && count == d.Len() {
		return d.From(0)
	}
	// Check the count explicitly, because nothing else bounds it in a dispatch.View: charges are not
	// limited there, and a sample with repetitions can be far larger than the object.
	c.Require(count <= max(redis.MaxMembers, x.StepsLeft()/execution.MemberSteps),
		execution.TooManyMembers)
	c.Require(!distinct || x.ChargeBytes(execution.Temporary, count*redis.DrawBytes),
		execution.TooCostly)
	return func(yield func(string, string) bool) {
		for rank := range redis.DrawRanks(c.seed(), d.Len(), count, distinct) {
			c.Require(x.ChargeWork(execution.Members, 1), execution.TooManyMembers)
			if !yield(d.At(rank)) {
				return
			}
		}
	}
}

// Sources looks up the sets and sorted sets that a command combines, in the order of the arguments.
func (c *Call) Sources(names [][]byte) []redis.WeightedSource {
	c.PaySteps(len(names) * redis.SourceSteps)
	for _, name := range names {
		c.checkName(name)
	}
	all, code := redis.SourcesOf(c.unchecked, names)
	c.Check(code)
	return all
}

// CountCommon returns how many members are in all sources. It stops counting at limit; 0 means no
// limit.
func (c *Call) CountCommon(sources []redis.WeightedSource, limit int64) (count int64) {
	redis.SortBySize(sources)
	f := redis.SetFilter{X: c.unchecked, InAll: true}
	for _, s := range sources[1:] {
		f.Searched = append(f.Searched, s.Dict)
	}
	for member := range sources[0].From(0) {
		if f.Passes(member) {
			count++
			if count == limit {
				break
			}
		}
		c.Check(f.Code)
	}
	return count
}

// Difference yields the members that only the first source has, with their scores.
func (c *Call) Difference(sources []redis.WeightedSource) iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		f := redis.SetFilter{X: c.unchecked, Seen: map[string]bool{}}
		first := sources[0]
		redis.SortBySize(sources[1:])
		for _, s := range sources[1:] {
			if s.Len() < first.Len() && len(f.Seen)+s.Len() <= redis.MaxSeenMembers {
				f.Pass(s.Dict, true, func(string) execution.Code { return execution.OK })
			} else {
				f.Searched = append(f.Searched, s.Dict)
			}
		}
		for member, value := range first.From(0) {
			if f.Passes(member) && !yield(member, first.Score(value)) {
				return
			}
			c.Check(f.Code)
		}
	}
}

// Combine adds the union or the intersection of the sources to result, as selected by how.
func (c *Call) Combine(
	how *redis.CombineScored, sources []redis.WeightedSource, result redis.ScoredResult,
) {
	c.Check(how.Combine(c.unchecked, sources, result))
}

// ScoredReply collects the result of ZUNION, ZINTER or ZDIFF for a reply. It implements
// redis.ScoredResult, and does not copy the members' strings.
type ScoredReply struct {
	Call     *Call
	admitted int
	members  []scoredMember
}

type scoredMember struct {
	member string
	score  float64
}

// Admit charges for holding and sorting one more member of the result. It returns false if the
// request has reached a limit.
func (r *ScoredReply) Admit(member string) bool {
	x := r.Call.unchecked
	r.admitted++
	return x.ChargeBytes(execution.Temporary, r.admitted*redis.SortBytes) &&
		x.ChargeWork(execution.Steps, redis.SortSteps) &&
		x.ChargeWork(execution.Cost, len(member))
}

// Add adds a member with its score.
func (r *ScoredReply) Add(member string, score float64) {
	r.members = append(r.members, scoredMember{member, score})
}

// Send replies with the members in the order of a sorted set.
func (r *ScoredReply) Send(withScores bool) {
	slices.SortFunc(r.members, func(a, b scoredMember) int {
		if a.score != b.score {
			return cmp.Compare(a.score, b.score)
		}
		return strings.Compare(a.member, b.member)
	})
	r.Call.ReplyMembers(keyspace.SortedSet, len(r.members), withScores,
		func(yield func(string, string) bool) {
			for _, m := range r.members {
				yield(m.member, redis.EncodeScore(m.score))
			}
		})
}

// ReplyMembers adds members of a hash or a sorted set to the reply. The iterator must yield exactly
// count members.
func (c *Call) ReplyMembers(
	of keyspace.Type, count int, withValues bool, members iter.Seq2[string, string],
) {
	if !withValues {
		c.ReplyArray(count)
		for member := range members {
			c.ReplyString(member)
		}
		return
	}
	c.replyPairs(count)
	for member, value := range members {
		c.replyPairKey(member)
		if of == keyspace.SortedSet {
			c.replyDouble(redis.DecodeScore(value))
		} else {
			c.ReplyString(value)
		}
	}
}
