package model

import (
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func (d *RedisDrawer) coin() bool    { return d.Below(2) == 0 }
func (d *RedisDrawer) count() uint64 { return oneOf[uint64](d, 0, 1, 1, 3, math.MaxUint64) }

func (d *RedisDrawer) score() float64 {
	return oneOf(d, 0, math.Copysign(0, -1), 1, 1, 0.1, -2.5, 1e308, math.Inf(1), math.Inf(-1))
}

func (d *RedisDrawer) scores(count int) (all redis.Scores) {
	for range count {
		all = all.With(d.score())
	}
	return all
}

// sortedArgument is like argument, for sorted sets and streams. If zero has any other type, it
// returns zero unchanged.
func (d *RedisDrawer) sortedArgument(zero any) any {
	const sorted = keyspace.SortedSet
	source := func() []byte { return []byte(d.typed(sorted, sorted, sorted, keyspace.Set).Name) }
	switch zero.(type) {
	case redis.AddScored:
		c := redis.AddScored{Name: d.nameOf(sorted), Members: d.several(d.member)}
		for i := range d.Below(8) / 7 * keyspace.MaxPackedMembers {
			c.Members = append(c.Members, strconv.AppendInt(nil, int64(i), 10))
		}
		mask := d.Below(64) // ANDed with a second draw, so each option has a chance of 1 in 4
		if c.Options = redis.AddOptions(mask & d.Below(64)); c.Options.Has(redis.Increment) {
			c.Members = c.Members[:1]
		}
		c.Scores = d.scores(len(c.Members))
		return c
	case redis.PopScored:
		return redis.PopScored{Sets: d.several(source), Highest: d.coin(), Count: d.count()}
	case redis.CombineScored:
		c := redis.CombineScored{To: d.nameOf(sorted), From: d.several(source), Intersect: d.coin()}
		c.Weights, c.Aggregate = d.scores(d.Below(2)*len(c.From)), redis.Aggregate(d.Below(3))
		return c
	case redis.GetRank:
		return redis.GetRank{Name: d.nameOf(sorted), Member: d.member(), Reverse: d.coin()}
	case redis.CountInterval:
		return redis.CountInterval{Interval: d.interval()}
	case redis.RemoveInterval:
		return redis.RemoveInterval{Interval: d.interval()}
	case redis.ReadInterval:
		return redis.ReadInterval{
			Interval: d.interval(), Reverse: d.coin(), WithScores: d.coin(),
			Skip: d.count() / 2, Count: d.count(),
		}
	}
	return d.streamArgument(zero)
}

func (d *RedisDrawer) interval() redis.Interval {
	in := redis.Interval{Name: d.nameOf(keyspace.SortedSet), By: redis.Order(d.Below(3))}
	for _, b := range []*redis.Bound{&in.Min, &in.Max} {
		switch in.By {
		case redis.ByRank:
			b.Rank = int64(d.Below(9) - 4)
		case redis.ByScore:
			b.Score, b.Open = d.score(), d.coin()
		default:
			b.Score, b.Member, b.Open = oneOf(d, 0, 0, math.Inf(1), math.Inf(-1)), d.member(), d.coin()
		}
	}
	return in
}

func (d *RedisDrawer) streamID() redis.StreamID {
	return redis.StreamID{
		Ms:  oneOf(d, 0, 0, 1, 1, d.Now, d.Now, d.Now+1000, math.MaxUint64),
		Seq: oneOf[uint64](d, 0, 1, 2, math.MaxUint64),
	}
}

func (d *RedisDrawer) streamArgument(zero any) any {
	name := func() string { return d.nameOf(keyspace.Stream) }
	trim := func() redis.TrimStream {
		return redis.TrimStream{Name: name(), Retention: redis.Retention{
			Keep: redis.Keep(d.Below(3)), MaxLen: d.count(), MinID: d.streamID(),
			Approximate: d.coin(), Limit: d.count(),
		}}
	}
	switch zero.(type) {
	case redis.AddEntry:
		filler := make([][]byte, d.Below(8)/7*keyspace.MaxPackedBytes)
		return redis.AddEntry{
			TrimStream: trim(), ID: d.streamID(), Generate: redis.Generate(d.Below(3)),
			Values: append(filler, d.member(), d.Value()), MustExist: d.Below(5) == 0,
		}
	case redis.TrimStream:
		return trim()
	case redis.ReadEntries:
		return redis.ReadEntries{
			Name: name(), Min: d.streamID(), Max: d.streamID(), Reverse: d.coin(), Count: d.count(),
		}
	case redis.ReadStreams:
		q := redis.ReadStreams{Count: d.count(), Waiting: d.coin()}
		for range 1 + d.Below(3) {
			q.From = append(q.From, redis.Position{Name: name(), After: d.streamID(), AtEnd: d.coin()})
		}
		return q
	}
	return zero
}
