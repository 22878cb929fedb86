package model

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func sortedSet(name string) redis.Typed { return redis.Typed{Name: name, Type: keyspace.SortedSet} }

// score returns the score of a member. A member of a plain set has the score 1.
func (m Member) score() float64 {
	if m.Value == "" {
		return 1
	}
	return redis.DecodeScore(m.Value)
}

// plain returns score, or 0 if score is -0 or NaN.
func plain(score float64) float64 {
	if score == 0 || math.IsNaN(score) {
		return 0
	}
	return score
}

// pageOf returns a copy of at most count members, after the first skip members. If reverse is true,
// it begins at the last member and goes backwards.
func pageOf(members []Member, reverse bool, skip, count uint64) []Member {
	if members = slices.Clone(members); reverse {
		slices.Reverse(members)
	}
	members = members[min(skip, uint64(len(members))):]
	return members[:min(count, uint64(len(members)))]
}

func (r redisRules) doToSorted(argument any) execution.Reply {
	switch c := argument.(type) {
	case redis.AddScored:
		return r.addScored(c)
	case redis.PopScored:
		return r.popScored(c)
	case redis.GetRank:
		return r.withDict(sortedSet(c.Name), func(d *Dict, reply *execution.Reply) {
			d.Members = pageOf(d.Members, c.Reverse, 0, math.MaxUint64)
			if rank := d.rank(string(c.Member)); rank < 0 {
				reply.Code = execution.NoSuchKey
			} else {
				reply.Size = uint64(rank)
			}
		})
	case redis.CountInterval:
		return r.withDict(sortedSet(c.Name), func(d *Dict, reply *execution.Reply) {
			reply.Size = uint64(len(d.within(c.Interval, false)))
		})
	case redis.ReadInterval:
		return r.withDict(sortedSet(c.Name), func(d *Dict, reply *execution.Reply) {
			for _, m := range pageOf(d.within(c.Interval, c.Reverse), c.Reverse, c.Skip, c.Count) {
				emitIf(true, reply, m.Name)
				emitIf(c.WithScores, reply, m.Value)
			}
		})
	case redis.RemoveInterval:
		return r.withDict(sortedSet(c.Name), func(d *Dict, reply *execution.Reply) {
			if gone := d.within(c.Interval, false); len(gone) > 0 {
				d.deleteRange(d.rank(gone[0].Name), len(gone))
				r.save(c.Name, d)
				reply.Size = uint64(len(gone))
			}
		})
	}
	return r.combineScored(argument.(redis.CombineScored))
}

func (r redisRules) addScored(c redis.AddScored) (reply execution.Reply) {
	d, ok := r.dictToChange(keyspace.SortedSet, c.Name)
	if !ok {
		return refuse(execution.WrongType)
	} else if r.tooLarge(c.Members...) {
		return refuse(execution.TooLarge)
	}
	for i, member := range c.Members {
		at, score, forbidding := d.rank(string(member)), c.Scores.At(i), redis.OnlyExisting
		if at >= 0 {
			if c.Options.Has(redis.Increment) {
				score += d.Members[at].score()
			}
			if math.IsNaN(score) && !c.Options.Has(redis.OnlyNew) {
				return refuse(execution.NotANumber)
			}
			forbidding = redis.OnlyNew | [...]redis.AddOptions{
				redis.OnlyGreater, redis.OnlyGreater | redis.OnlyLess, redis.OnlyLess,
			}[1+cmp.Compare(score, d.Members[at].score())]
		}
		if c.Options&forbidding != 0 {
			continue
		}
		emitIf(c.Options.Has(redis.Increment), &reply, redis.EncodeScore(score))
		if at < 0 || score != d.Members[at].score() {
			d.set(string(member), redis.EncodeScore(plain(score)))
			if r.save(c.Name, d); at < 0 || c.Options.Has(redis.CountChanged) {
				reply.Size++
			}
		}
	}
	return reply
}

func (r redisRules) popScored(c redis.PopScored) execution.Reply {
	names := c.Names()
	exists := func(name string) bool { return r.get(name) != nil }
	name := names[max(0, slices.IndexFunc(names, exists))]
	return r.withDict(sortedSet(name), func(d *Dict, reply *execution.Reply) {
		expires := d.Expires
		for _, m := range pageOf(d.Members, c.Highest, 0, c.Count) {
			reply.Name, reply.Values = name, append(reply.Values, []byte(m.Name), []byte(m.Value))
			d.delete(m.Name)
			r.save(name, d)
		}
		r.reportTaken(reply, expires, len(d.Members) == 0, nil)
	})
}

// within returns the members of an interval, the lowest first.
func (d *Dict) within(in redis.Interval, reverse bool) (all []Member) {
	size := len(d.Members)
	side := func(rank int, b redis.Bound) int { // compares the member at rank with b
		switch m := d.Members[rank]; {
		case in.By == redis.ByScore:
			return cmp.Compare(m.score(), b.Score)
		case in.By == redis.ByMember:
			return cmp.Or(cmp.Compare(0, b.Score), cmp.Compare(m.Name, string(b.Member)))
		case reverse:
			rank = size - 1 - rank
		}
		if b.Rank < 0 {
			rank -= size
		}
		return cmp.Compare(int64(rank), b.Rank)
	}
	begun := func(i int) bool { return side(i, in.Min) > 0 || side(i, in.Min) == 0 && !in.Min.Open }
	ended := func(i int) bool { return side(i, in.Max) > 0 || side(i, in.Max) == 0 && in.Max.Open }
	// If the members have different scores, their names may not be in ascending order. The result then
	// depends on the search algorithm, so this must be a binary search, as in the store.
	if in.By == redis.ByMember {
		from := sort.Search(size, begun)
		return d.Members[from:max(from, sort.Search(size, ended))]
	}
	for i, m := range d.Members {
		if begun(i) && !ended(i) {
			all = append(all, m)
		}
	}
	return all
}

func (r redisRules) combineScored(c redis.CombineScored) execution.Reply {
	var sources []map[string]float64
	for i, name := range c.From {
		d, ok := r.dict(keyspace.SortedSet, string(name))
		if !ok {
			d, ok = r.dict(keyspace.Set, string(name))
		}
		if sources = append(sources, map[string]float64{}); !ok || r.isDecision(c.To) {
			return refuse(execution.WrongType)
		}
		for _, m := range d.Members {
			if sources[i][m.Name] = m.score(); len(c.Weights) > 0 {
				sources[i][m.Name] = float64(m.score() * c.Weights.At(i))
			}
		}
	}
	slices.SortStableFunc(sources, func(a, b map[string]float64) int { return len(a) - len(b) })
	scores, result := map[string][]float64{}, &Dict{Type: keyspace.SortedSet}
	for _, source := range sources {
		// Any order will do: a member's scores keep the order of the sources.
		for member, score := range source {
			scores[member] = append(scores[member], score)
		}
	}
	for _, member := range slices.Sorted(maps.Keys(scores)) {
		if all := scores[member]; !c.Intersect || len(all) == len(sources) {
			result.set(member, redis.EncodeScore(aggregate(c, all)))
		}
	}
	r.save(c.To, result)
	return execution.Reply{Size: uint64(len(result.Members))}
}

func aggregate(c redis.CombineScored, scores []float64) float64 {
	total := plain(scores[0])
	for _, score := range scores[1:] {
		if !c.Intersect {
			score = plain(score)
		}
		if c.Aggregate == redis.Sum || !math.IsNaN(score) {
			total = plain([...]float64{total + score, min(total, score), max(total, score)}[c.Aggregate])
		}
	}
	return total
}
