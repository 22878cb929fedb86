package redis_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestRefusalNamesTheSettingThatLiftsIt(t *testing.T) {
	slow.Long(t)
	s := redistest.NewStore(t)
	s.FillSet("set", 0, 2000)
	s.MustDo(redistest.ScriptOf(`local wide = {} for i = 1, 5000 do wide[i] = '' end
		for i = 1, 110 do call('xadd', 'wide', i, unpack(wide)) end
		for i = 1, 20 do call('xadd', 'long', i, 'f', ('x'):rep(1e5)) end
		call('sadd', 'text', ('a'):rep(1e5)) call('rpush', 'leased', unpack(wide))
		for i = 1, 1000 do call('set', i, i) end`))
	s.Reserve("leased", 4999)
	add := redis.SetMembers{
		Typed: redis.Typed{Name: "small", Type: keyspace.Set}, Elements: make([][]byte, 1000),
	}
	maxAllocated := uint64(16 << 20)
	if slow.RaceEnabled {
		maxAllocated *= 2 // slices.Grow then allocates its new elements twice
	}
	for i, c := range []struct {
		request any
		limit   redis.Limit
	}{
		{redistest.ScriptOf("call('zunionstore', 'to', 2, 'set', 'set')"), redis.StepsLimit},
		{redistest.ScriptOf("call('xrange', 'long', '-', '+')"), redis.StepsLimit},
		{redistest.ScriptOf("call('srandmember', 'set', -40000)"), redis.StepsLimit},
		{
			redistest.ScriptOf("call('sscan', 'text', 0, 'match', '*' .. ('a'):rep(90) .. 'b')"),
			redis.StepsLimit,
		},
		{redistest.ScriptOf("call('del', 'leased')"), redis.StepsLimit},
		{redistest.ScriptOf("call('set', 'leased', 1)"), redis.StepsLimit},
		{redistest.ScriptOf("call('expire', 'leased', 0)"), redis.StepsLimit},
		{redistest.ScriptOf("call('rename', 'set', 'leased')"), redis.StepsLimit},
		{redistest.ScriptOf("call('sunionstore', 'leased', 'none')"), redis.StepsLimit},
		{redistest.ScriptOf("call('flushall')"), redis.StepsLimit},
		{redistest.ScriptOf("call('xrange', 'wide', '-', '+')"), redis.BytesLimit},
		{redistest.ScriptOf("call('xread', 'streams', 'wide', 0)"), redis.BytesLimit},
		{redistest.MultiOf(450, add), redis.BytesLimit},
	} {
		for _, want := range []redis.Limit{c.limit, ""} {
			settings := &s.Ctx.Settings
			if settings.MaxScriptSteps, settings.MaxScriptBytes = 100_000_000,
				32<<20; want == redis.StepsLimit {
				settings.MaxScriptSteps = 100_000
			} else if want == "" && c.limit == redis.BytesLimit {
				settings.MaxScriptBytes = 256 << 20
			}
			s.X.Begin(&s.Ctx)
			var start, end runtime.MemStats
			runtime.ReadMemStats(&start)
			before, r := s.X.Checkpoint(), s.Execute(c.request)
			runtime.ReadMemStats(&end)
			spent := end.TotalAlloc - start.TotalAlloc
			if got := redis.LimitOf(&r); got != want {
				t.Errorf("request %d reached the limit %q, want %q", i, got, want)
			} else if want != "" && spent > maxAllocated {
				t.Errorf("request %d allocated %d bytes before its refusal", i, spent)
			}
			s.X.RollBack(before)
			s.X.Commit()
		}
	}
}

func TestSampleFromAViewFollowsTheSteps(t *testing.T) {
	s, q := redistest.NewStore(t), redis.SampleMembers{Name: "set", Count: 40_000}
	s.FillSet("set", 0, 3)
	if got, r := s.FromView(q); len(got) != int(q.Count) {
		t.Errorf("got %d members, and %q", len(got), r.Values)
	}
	s.Ctx.Settings.MaxScriptSteps = 1_000_000
	if _, r := s.FromView(q); r.Code != execution.Refused || redis.LimitOf(&r) != redis.StepsLimit {
		t.Errorf("with few steps: code %d, %q", r.Code, r.Values)
	}
}

func TestManySetsCombineInLinearSteps(t *testing.T) {
	slow.Long(t)
	s, names := redistest.NewStore(t), [][]byte{[]byte("first")}
	s.FillSet("first", -500, 500)
	for i := range 2200 { // packed sets and trees in turn
		names = append(names, fmt.Append(nil, i))
		s.FillSet(fmt.Sprint(i), 5*i, 5*i+128+i%2)
	}
	s.Ctx.Settings.MaxScriptSteps = 100 * 2200 * 129
	for operator, end := range map[redis.SetOperator]int{
		redis.SetUnion: 5*2199 + 129, redis.SetDifference: 0,
	} {
		var want []string
		for i := -500; i < end; i++ {
			want = append(want, strconv.Itoa(i))
		}
		q := redis.CombineSets{Sets: names, Operator: operator}
		got, _ := s.FromView(q)
		stored := s.MustDo(redis.StoreSets{To: "to", CombineSets: q}).Size
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) || int(stored) != len(want) {
			t.Errorf("operator %d: read %d and stored %d, want %d", operator, len(got), stored, len(want))
		}
	}
}

func TestDrawsAreIndependent(t *testing.T) {
	s := redistest.NewStore(t)
	s.FillSet("deck", 0, 52)
	s.MustDo(redistest.WordsOf("zdiffstore sorted 1 deck"))
	deal := redis.StoreSets{To: "hand", CombineSets: redis.CombineSets{Sets: [][]byte{[]byte("deck")}}}
	check := func(name string, draws [][]byte) {
		if n := len(slices.Compact(slices.Sorted(slices.Values(redis.NamesOf(draws))))); n < 35 {
			t.Errorf("%s: 100 draws gave %d different replies", name, n)
		}
	}
	sample, random := "call('srandmember', 'deck')", "math.random(52)"
	for _, pipelined := range []bool{false, true} {
		for i, draw := range []any{redis.PopMembers{Name: "hand", Count: 1},
			redistest.ScriptOf("return call('spop', 'hand')"),
			handlers.ReadWords{Words: redistest.WordsOf("zrandmember sorted")},
			redistest.ScriptOf("return call('zrandmember', 'sorted')"),
			redistest.ScriptOf("return " + sample), redistest.ScriptOf("return " + random)} {
			var draws [][]byte
			for multi := redistest.MultiOf(5, deal, draw); len(draws) < 200; {
				multi.Pipelined = pipelined
				for _, reply := range s.MustDo(multi).Values {
					draws = append(draws, bytes.Clone(reply))
				}
			}
			check(fmt.Sprint("step ", i), draws)
		}
	}
	for _, draw := range []string{"call('spop', 'hand')", sample, random} {
		check(draw, bytes.Fields(s.MustDo(redistest.ScriptOf(`local all = {} for i = 1, 100 do
			call('sunionstore', 'hand', 'deck') all[i] = 0 + ` + draw + ` end return all`)).Values[0]))
	}
}
