package store_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func TestReturnAfterOtherCommands(t *testing.T) {
	list, scored := native.Pop{Stack: "q", Count: 1}, redis.PopScored{Sets: [][]byte{{'q'}}, Count: 1}
	for _, c := range []struct {
		pop             any
		before, between string
		dropped         uint64
		after, want     string
	}{
		{list, "del q; rpush q a", "del other; select 1; flushdb", 0, "lpop q", "$1 a"},
		{list, "rpush q a b", "lpop q; rpush q c", 0, "lpop q", "$1 a"},
		{list, "rpush q a", "del q", 1, "exists q", ":0"},
		{list, "rpush q a b", "del q; rpush q c", 1, "llen q", ":1"},
		{list, "rpush q a", "flushall", 1, "exists q", ":0"},
		{list, "rpush q a b", "pexpire q 5", 1, "exists q", ":0"},
		{list, "rpush q a", "set q text", 1, "get q", "$4 text"},
		{scored, "zadd q 1 a 2 b", "zpopmin q", 0, "zscore q a", "$1 1"},
		{scored, "zadd q 1 a", "zadd q 7 a", 0, "zscore q a", "$1 7"},
		{redis.PopMembers{Name: "q", Count: 1}, "sadd q a b", "unlink q", 1, "exists q", ":0"},
		// A command that takes the last item is not a purge.
		{list, "rpush q a b", "lrem q 0 b", 0, "lpop q", "$1 a"},
		{list, "rpush q a b", "rpoplpush q other", 0, "lpop q", "$1 a"},
		{scored, "zadd q 1 a 2 b", "zrem q b", 0, "zscore q a", "$1 1"},
		{scored, "zadd q 1 a 2 b", "zremrangebyscore q 2 2", 0, "zscore q a", "$1 1"},
		{redis.PopMembers{Name: "q", Count: 1}, "sadd q a b", "spop q 5", 0, "scard q", ":1"},
		{list, "rpush q a b", "rename q other", 0, "lpop q", "$1 a"},
	} {
		s := newStoreOfVersion(t, api.ReturnsSince)
		run := func(commands string) string {
			calls := strings.NewReplacer("; ", "') r = redis.call('", " ", "', '").Replace(commands)
			reply := s.do(evalOf("local r = redis.call('" + calls + "') return r")).Values[0]
			return strings.Join(strings.Fields(string(reply)), " ")
		}
		run("set filler 1; " + c.before)
		reply := execution.EncodeReply(nil, s.do(c.pop))
		pops := redis.PoppedBy(overRedis(c.pop), reply, s.ctx.Op)
		run(c.between)
		s.ctx.LogTime += 10
		s.Expire(&s.ctx)
		s.Store = restored(t, s.Snapshot())
		s.ctx.Settings.MaxDataBytes = 1
		dropped := s.do(redis.Return{Pops: pops}).Size
		if got := run(c.after); got != c.want || dropped != c.dropped {
			t.Errorf("%+v: got %s, and %d dropped", c, got, dropped)
		}
	}
}

// A return is not refused at a limit on its work, but drops its items. So its parts must stay within
// the lowest limits, which are those of a full entry.
func TestReturnInPartsDropsNothing(t *testing.T) {
	const items = 40_000
	members, scores := make([][]byte, items), redis.Scores(nil)
	for i := range members {
		members[i] = fmt.Append(nil, i)
		scores = scores.With(float64(i))
	}
	set := redis.Typed{Name: "q", Type: keyspace.Set}
	for _, c := range []struct{ add, pop any }{
		{native.Push{Stack: "q", Values: members}, native.Pop{Stack: "q", Count: items}},
		{redis.SetMembers{Typed: set, Elements: members}, redis.PopMembers{Name: "q", Count: items}},
		{redis.AddScored{Name: "q", Members: members, Scores: scores},
			redis.PopScored{Sets: [][]byte{{'q'}}, Count: items}},
	} {
		for version := uint64(api.ReturnsSince - 1); version <= api.ClusterVersion; version++ {
			for _, steps := range []uint64{api.MinScriptSteps, api.DefaultScriptSteps} {
				s := newStoreOfVersion(t, api.ClusterVersion)
				s.do(c.add)
				reply := execution.EncodeReply(nil, s.do(c.pop))
				popped := redis.PoppedBy(overRedis(c.pop), reply, s.ctx.Op)[0]
				s.ctx.Version, s.ctx.EntryFull, s.ctx.Settings.MaxScriptSteps = version, true, steps
				parts := popped.Split(version, s.ctx.Settings)
				for slices.Reverse(parts); len(parts) > 0; {
					count := redis.PopsPerReturn(parts, version, s.ctx.Settings)
					if version < api.ReturnsSince {
						s.do(parts[0].Inverse())
					} else {
						s.do(redis.Return{Pops: parts[:count]})
					}
					parts = parts[count:]
				}
				s.ctx.Version, s.ctx.EntryFull = api.ClusterVersion, false
				s.ctx.Settings.MaxScriptSteps = api.DefaultScriptSteps
				again := s.do(c.pop).Values
				if popped.Type == keyspace.Set {
					slices.SortFunc(again, bytes.Compare)
					slices.SortFunc(popped.Elements, bytes.Compare)
				}
				if popped.Items() != items || !slices.EqualFunc(again, popped.Elements, bytes.Equal) {
					t.Errorf("%T at version %d with %d steps: %d of %d elements are back, or out of order",
						c.pop, version, steps, len(again), len(popped.Elements))
				}
			}
		}
	}
}
