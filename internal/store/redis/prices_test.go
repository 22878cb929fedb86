package redis

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// testStore executes operations at the newest cluster version.
type testStore struct {
	t   testing.TB
	x   Execution
	ctx statemachine.Context
}

func newTestStore(t testing.TB) *testStore {
	s := &testStore{t: t, ctx: statemachine.Context{
		Op: 1, LogTime: 5000, Now: 1_800_000_000_000, Version: api.ClusterVersion,
		Settings: api.DefaultSettings(),
	}}
	s.x.Replace(keyspace.New(), false)
	return s
}

func evalOfText(text []byte) Eval {
	return Eval{
		HasText: true, Text: text, Digest: DigestOf(text), Access: Access{Role: operation.Admin},
	}
}

func (s *testStore) execute(request any) Reply {
	o := Operations.Of(request)
	s.x.End()
	SetLimits(&s.x, &s.ctx, o)
	r := o.Do(&s.x, &s.ctx, o.Argument(request))
	FinishWrite(&s.x, &s.ctx, &r)
	return r
}

func (s *testStore) do(request any) Reply {
	s.ctx.Op++
	s.x.Begin(&s.ctx)
	r := s.execute(request)
	s.x.Commit()
	s.x.AppendOffers(nil, false)
	return r
}

func (s *testStore) mustDo(request any) Reply {
	s.t.Helper()
	r := s.do(request)
	if r.Code != execution.OK || len(r.Values) > 0 && bytes.HasPrefix(r.Values[0], []byte("-")) {
		s.t.Fatalf("code %d, %.200q", r.Code, r.Values)
	}
	return r
}

// reserve gives out items of a list, with the IDs from 1 to count.
func (s *testStore) reserve(name string, count int) {
	for id := range uint64(count) {
		k, _ := s.x.Stack(name)
		s.x.Reserve(s.x.Change(k), keyspace.Top, id+1, keyspace.Lease{Ends: 9000 + id})
	}
}

func scriptOf(text string) Eval { return evalOfText([]byte("local call = redis.call " + text)) }

func multiOf(count int, requests ...any) (multi Exec) {
	for _, request := range slices.Repeat(requests, count) {
		multi.Steps = append(multi.Steps, EncodeIn(nil, 0, request))
	}
	return multi
}

// fillSet adds the numbers from one up to another to a set.
func (s *testStore) fillSet(name string, from, to int) {
	c := SetMembers{Typed: Typed{name, keyspace.Set}}
	for i := from; i < to; i++ {
		c.Elements = append(c.Elements, strconv.AppendInt(nil, int64(i), 10))
	}
	s.mustDo(c)
}

func (s *testStore) fromView(query any) (elements []string, r Reply) {
	r = NewView(&s.x, &s.ctx).Query(EncodeIn(nil, 0, query), func(element []byte) bool {
		elements = append(elements, string(element))
		return true
	}, func() bool { return false })
	return elements, r
}

func TestRefusalNamesTheSettingThatLiftsIt(t *testing.T) {
	s := newTestStore(t)
	s.fillSet("set", 0, 2000)
	s.mustDo(scriptOf(`local wide = {} for i = 1, 5000 do wide[i] = '' end
		for i = 1, 110 do call('xadd', 'wide', i, unpack(wide)) end
		for i = 1, 20 do call('xadd', 'long', i, 'f', ('x'):rep(1e5)) end
		call('sadd', 'text', ('a'):rep(1e5)) call('rpush', 'leased', unpack(wide))
		for i = 1, 1000 do call('set', i, i) end`))
	s.reserve("leased", 4999)
	add := SetMembers{Typed: Typed{"small", keyspace.Set}, Elements: make([][]byte, 1000)}
	for i, c := range []struct {
		request any
		limit   Limit
	}{
		{scriptOf("call('zunionstore', 'to', 2, 'set', 'set')"), StepsLimit},
		{scriptOf("call('xrange', 'long', '-', '+')"), StepsLimit},
		{scriptOf("call('srandmember', 'set', -40000)"), StepsLimit},
		{scriptOf("call('sscan', 'text', 0, 'match', '*' .. ('a'):rep(90) .. 'b')"), StepsLimit},
		{scriptOf("call('del', 'leased')"), StepsLimit},
		{scriptOf("call('set', 'leased', 1)"), StepsLimit},
		{scriptOf("call('expire', 'leased', 0)"), StepsLimit},
		{scriptOf("call('rename', 'set', 'leased')"), StepsLimit},
		{scriptOf("call('sunionstore', 'leased', 'none')"), StepsLimit},
		{scriptOf("call('flushall')"), StepsLimit},
		{scriptOf("call('xrange', 'wide', '-', '+')"), BytesLimit},
		{scriptOf("call('xread', 'streams', 'wide', 0)"), BytesLimit},
		{multiOf(450, add), BytesLimit},
	} {
		for _, want := range []Limit{c.limit, ""} {
			settings := &s.ctx.Settings
			if settings.MaxScriptSteps, settings.MaxScriptBytes = 100_000_000, 32<<20; want == StepsLimit {
				settings.MaxScriptSteps = 100_000
			} else if want == "" && c.limit == BytesLimit {
				settings.MaxScriptBytes = 256 << 20
			}
			s.x.Begin(&s.ctx)
			var start, end runtime.MemStats
			runtime.ReadMemStats(&start)
			before, r := s.x.Checkpoint(), s.execute(c.request)
			runtime.ReadMemStats(&end)
			if got := LimitOf(&r); got != want {
				t.Errorf("request %d reached the limit %q, want %q", i, got, want)
			} else if spent := end.TotalAlloc - start.TotalAlloc; want != "" && spent > 16<<20 {
				t.Errorf("request %d allocated %d bytes before its refusal", i, spent)
			}
			s.x.RollBack(before)
			s.x.Commit()
		}
	}
}

func TestSampleFromAViewFollowsTheSteps(t *testing.T) {
	s, q := newTestStore(t), SampleMembers{Name: "set", Count: 40_000}
	s.fillSet("set", 0, 3)
	if got, r := s.fromView(q); len(got) != int(q.Count) {
		t.Errorf("got %d members, and %q", len(got), r.Values)
	}
	s.ctx.Settings.MaxScriptSteps = 1_000_000
	if _, r := s.fromView(q); r.Code != execution.Refused || LimitOf(&r) != StepsLimit {
		t.Errorf("with few steps: code %d, %q", r.Code, r.Values)
	}
}

func TestManySetsCombineInLinearSteps(t *testing.T) {
	s, names := newTestStore(t), [][]byte{[]byte("first")}
	s.fillSet("first", -500, 500)
	for i := range 2200 { // packed sets and trees in turn
		names = append(names, fmt.Append(nil, i))
		s.fillSet(fmt.Sprint(i), 5*i, 5*i+128+i%2)
	}
	s.ctx.Settings.MaxScriptSteps = 100 * 2200 * 129
	for operator, end := range map[SetOperator]int{SetUnion: 5*2199 + 129, SetDifference: 0} {
		var want []string
		for i := -500; i < end; i++ {
			want = append(want, strconv.Itoa(i))
		}
		q := CombineSets{Sets: names, Operator: operator}
		got, _ := s.fromView(q)
		stored := s.mustDo(StoreSets{"to", q}).Size
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) || int(stored) != len(want) {
			t.Errorf("operator %d: read %d and stored %d, want %d", operator, len(got), stored, len(want))
		}
	}
}

func TestDrawsAreIndependent(t *testing.T) {
	s := newTestStore(t)
	s.fillSet("deck", 0, 52)
	s.mustDo(wordsOf("zdiffstore sorted 1 deck"))
	deal := StoreSets{"hand", CombineSets{Sets: [][]byte{[]byte("deck")}}}
	check := func(name string, draws [][]byte) {
		if n := len(slices.Compact(slices.Sorted(slices.Values(namesOf(draws))))); n < 35 {
			t.Errorf("%s: 100 draws gave %d different replies", name, n)
		}
	}
	sample, random := "call('srandmember', 'deck')", "math.random(52)"
	for _, pipelined := range []bool{false, true} {
		for i, draw := range []any{PopMembers{"hand", 1}, scriptOf("return call('spop', 'hand')"),
			ReadWords{wordsOf("zrandmember sorted")}, scriptOf("return call('zrandmember', 'sorted')"),
			scriptOf("return " + sample), scriptOf("return " + random)} {
			var draws [][]byte
			for multi := multiOf(5, deal, draw); len(draws) < 200; {
				multi.Pipelined = pipelined
				for _, reply := range s.mustDo(multi).Values {
					draws = append(draws, bytes.Clone(reply))
				}
			}
			check(fmt.Sprint("step ", i), draws)
		}
	}
	for _, draw := range []string{"call('spop', 'hand')", sample, random} {
		check(draw, bytes.Fields(s.mustDo(scriptOf(`local all = {} for i = 1, 100 do
			call('sunionstore', 'hand', 'deck') all[i] = 0 + ` + draw + ` end return all`)).Values[0]))
	}
}
