package store_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func evalOf(text string) scripting.Eval {
	return scripting.Eval{
		HasText: true, Text: []byte(text), Digest: redis.DigestOf([]byte(text)),
		Access: redis.Access{Role: operation.Admin},
	}
}

func TestScriptTextsAreBoundedAndRestored(t *testing.T) {
	s, restored := newStoreOfVersion(t, api.ScriptsSince), newStoreOfVersion(t, api.ScriptsSince)
	text := func(i int) string {
		return fmt.Sprintf("return %d --%s", i, strings.Repeat("x", keyspace.MaxScriptsBytes/4))
	}
	for _, i := range []int{0, 1, 2, 0} {
		s.do(scripting.LoadScript{Text: []byte(text(i))})
	}
	frozen, hash := s.Snapshot(), s.Hash()
	s.do(evalOf(text(3)))
	var saved bytes.Buffer
	if _, err := frozen.WriteTo(&saved); err != nil {
		t.Fatal(err)
	} else if err := restored.Restore(&saved); err != nil || restored.Hash() != hash {
		t.Fatalf("the snapshot differs: %v", err)
	}
	if restored.do(evalOf(text(3))); restored.Hash() != s.Hash() || s.Hash() == hash {
		t.Error("the hash does not follow the scripts")
	}
	for i, want := range []string{":0\r\n", "", ":2\r\n", ":3\r\n"} {
		c := evalOf(text(i))
		c.HasText, c.Text = false, nil
		got := bytes.Join(restored.do(c).Values, nil)
		if s.do(c); string(got) != want || s.outcome.Steps != restored.outcome.Steps {
			t.Errorf("script %d: %q in %d steps, want %q in %d", i, got, restored.outcome.Steps, want,
				s.outcome.Steps)
		}
	}
}

func TestScriptTextCountsItsTokens(t *testing.T) {
	s := newStoreOfVersion(t, api.ScriptsSince)
	r := s.do(evalOf("return x" + strings.Repeat("+x", 100_000)))
	if !bytes.Contains(r.Values[0], []byte("174762 words")) ||
		s.do(scripting.FindScripts{}).Size != 0 {
		t.Errorf("a dense text got %q", r.Values[0])
	}
}

func TestScriptsDrainAFullStore(t *testing.T) {
	s := newStoreOfVersion(t, api.ScriptsSince)
	add := overRedis(evalOf(`local id = redis.call('incr', 'id')
		redis.call('hset', 'job' .. id, 'data', ('x'):rep(200)) redis.call('lpush', 'wait', id)`))
	take := overRedis(evalOf(`redis.call('set', 'lock' .. redis.call('rpoplpush', 'wait', 'active'),
		'token', 'px', 30000) --` + strings.Repeat("x", 100_000)))
	finish := overRedis(evalOf(`local id = redis.call('lpop', 'active')
		redis.call('del', 'job' .. id, 'lock' .. id)`))
	jobs := 0
	for s.ctx.Settings.MaxDataBytes = 20_000; s.accepts(add); {
		jobs++
	}
	if s.accepts(overRedis(evalOf("redis.call('select', 3) redis.call('set', 'k', 1) error()"))) {
		t.Error("a script has added to a full store")
	}
	for range jobs {
		if !s.accepts(take) || !s.accepts(finish) {
			t.Fatal("a worker was refused")
		}
	}
	if left := s.do(redis.Count{}).Size; left != 1 || jobs < 50 {
		t.Errorf("%d jobs have left %d names", jobs, left)
	}
}

func TestScriptReserveIsHalfOfASmallQuota(t *testing.T) {
	s := newStoreOfVersion(t, api.ScriptsSince)
	s.do(evalOf("for i = 1, 100 do redis.call('lpush', 'wait', ('x'):rep(1000)) end"))
	s.ctx.Settings.MaxDataBytes = 100_000
	double := overRedis(evalOf("redis.call('lpush', 'log', redis.call('lpop', 'wait'):rep(2))"))
	taken := 0
	for taken < 100 && s.accepts(double) {
		taken++
	}
	if taken != 49 {
		t.Errorf("the reserve took %d items", taken)
	}
}

// changedKeys is an observer.
type changedKeys []string

func (c *changedKeys) Restored(uint64) { *c = append(*c, "a gap") }

func (c *changedKeys) Changed(changes []keyspace.Change) {
	for _, change := range changes {
		*c = append(*c, change.Key+"="+string(change.Value))
	}
}

func TestScriptReachesWatchersUnlessUndone(t *testing.T) {
	s, got := newStoreOfVersion(t, api.ScriptsSince), changedKeys{}
	s.Observe(&got)
	s.ctx.Settings.MaxScriptSteps = 10_000
	all := steps(evalOf("redis.call('incr', 'a')"),
		evalOf("redis.call('flushdb') redis.call('incr', 'b') while true do end"),
		evalOf("redis.call('incr', 'c') error()"))
	s.do(dispatch.Exec{Steps: all})
	s.do(dispatch.Exec{Steps: all, Pipelined: true})
	if fmt.Sprint(got) != "[a=1 c=1 a=2]" {
		t.Error(got)
	}
}

// scriptLog applies entries of scripts.
type scriptLog struct {
	*statemachine.State
	t *testing.T
}

func newScriptLog(t *testing.T) scriptLog {
	return scriptLog{statemachine.New(store.New(), statemachine.Options{Node: 1, Boot: 1}), t}
}

func (l scriptLog) apply(e api.Entry, requests ...api.Request) []api.Result {
	index := l.Point().Index + 1
	e.Raise = max(e.Raise, api.ScriptsSince)
	e.Batches = [][]byte{api.EncodeBatch(nil,
		api.Batch{Node: 1, Boot: 1, Number: index, Ack: index - 1, Requests: requests})}
	done, err := l.Apply(index, 1, statemachine.EntryCommand, api.EncodeEntry(nil, e))
	if err != nil {
		l.t.Fatal(err)
	}
	return done.Batches[0].Results
}

func TestScriptStepsOfAnEntryAreBounded(t *testing.T) {
	l, endless := newScriptLog(t), overRedis(evalOf("redis.call('incr', 'n') while true do end"))
	small := api.Request{Command: overRedis(evalOf("return redis.call('incr', 'n')"))}
	var codes []api.Code
	for _, r := range l.apply(api.Entry{}, api.Request{Command: endless, MaxReply: api.SmallReply},
		small, api.Request{Command: endless}, small, api.Request{Command: overRedis(redis.Delete{})}) {
		codes = append(codes, r.Code)
	}
	want := []api.Code{api.CodeLongScript, "", "", api.CodeOverload, ""}
	if !slices.Equal(codes, want) {
		t.Errorf("got %q, want %q", codes, want)
	}
	if got := decoded(t, l.apply(api.Entry{}, small)[0].Reply).Values[0]; string(got) != ":2\r\n" {
		t.Errorf("the next entry got %q", got)
	}
}

func TestScriptTimeNeverGoesBack(t *testing.T) {
	l := newScriptLog(t)
	seconds := api.Request{Command: overRedis(evalOf("return 0 + redis.call('time')[1]"))}
	for _, c := range []struct{ logTime, calendar, want uint64 }{
		{10, 1000, 1010}, {20, 900, 1020}, {40, 0, 1030}, {220, 0, 1120}, {230, 0, 1130},
	} {
		r := l.apply(api.Entry{Stamp: 1000 * c.logTime, Calendar: 1000 * c.calendar}, seconds)
		if got := decoded(t, r[0].Reply).Values[0]; string(got) != fmt.Sprintf(":%d\r\n", c.want) {
			t.Errorf("at %d s: got %q, want %d", c.logTime, got, c.want)
		}
		var saved bytes.Buffer
		if _, err := l.Snapshot().WriteTo(&saved); err != nil {
			t.Fatal(err)
		} else if err := l.Restore(&saved); err != nil {
			t.Fatal(err)
		}
	}
}

func TestScriptTimeReturnsAtTheUpgrade(t *testing.T) {
	seconds := api.Request{Command: overRedis(evalOf("return 0 + redis.call('time')[1]"))}
	for aheadMs, want := range map[uint64]string{2000: ":1002\r\n", 86_400_000: ":1000\r\n"} {
		l := newScriptLog(t)
		l.apply(api.Entry{Calendar: 1_000_000 + aheadMs}, seconds)
		r := l.apply(api.Entry{Calendar: 1_000_000, Raise: api.MajorityClockSince}, seconds)
		if got := decoded(t, r[0].Reply).Values[0]; string(got) != want {
			t.Errorf("%d ms ahead: got %q, want %q", aheadMs, got, want)
		}
	}
}

func TestScriptIsDescribedByItsKeys(t *testing.T) {
	c := evalOf("return 1")
	c.Keys = [][]byte{[]byte("a"), {}, []byte("b")}
	if got := fmt.Sprintln(store.DescribeWrite(dispatch.EncodeIn(nil, 2,
		c))); got != "eval@2 [a b]\n" {
		t.Error(got)
	}
}

// BenchmarkScriptJob moves a job through a queue of 10,000, with a checkpoint for each script, and
// with one for a pipeline.
func BenchmarkScriptJob(b *testing.B) {
	job := overRedis(evalOf(`local call = redis.call
		local id = call('incr', 'id')
		call('hset', 'job:' .. id, 'name', 'mail', 'data', '{"to":"a@example.com"}', 'at', id)
		call('xadd', 'events', 'maxlen', '~', 10000, '*', 'event', 'added', 'id', id)
		if call('lpush', 'wait', id) < 10000 then return end
		id = call('rpoplpush', 'wait', 'active')
		call('set', 'lock:' .. id, 'token', 'px', 30000)
		call('hincrby', 'job:' .. id, 'attempts', 1)
		local job = call('hgetall', 'job:' .. id)
		call('lrem', 'active', -1, id)
		call('del', 'job:' .. id, 'lock:' .. id)
		return job`))
	for _, size := range []int{1, 20} {
		b.Run(fmt.Sprint("pipeline=", size), func(b *testing.B) {
			s := store.New()
			ctx := statemachine.Context{Version: api.ScriptsSince, Settings: api.DefaultSettings()}
			for range 10_000 {
				s.Apply(&ctx, job)
			}
			command := overRedis(dispatch.Exec{Steps: slices.Repeat([][]byte{job}, size), Pipelined: true})
			b.ReportAllocs()
			b.ResetTimer()
			var steps int64
			for i := 0; i < b.N; i += size {
				steps = s.Apply(&ctx, command).Steps
			}
			b.ReportMetric(float64(steps)/float64(size), "steps/op")
		})
	}
}

func TestReadsOfOneStateDrawIndependently(t *testing.T) {
	s := newStoreOfVersion(t, api.RefusalsSince)
	s.do(evalOf("for i = 1, 52 do redis.call('sadd', 'deck', i) end"))
	ctx := statemachine.Context{Version: api.RefusalsSince, Settings: api.DefaultSettings()}
	for _, query := range []any{
		scripting.ReadEval{Eval: evalOf("return math.random(52)")},
		dispatch.ReadExec{Exec: dispatch.Exec{Steps: steps(redis.SampleMembers{Name: "deck", Count: 1})}},
	} {
		replies := map[string]bool{}
		for range 100 {
			replies[string(s.Query(&ctx, overRedis(query)).Reply)] = true
		}
		if len(replies) < 35 {
			t.Errorf("%T: 100 draws gave %d different replies", query, len(replies))
		}
	}
}

func TestLongReplyIsDelivered(t *testing.T) {
	slow.Long(t)
	l, settings := newScriptLog(t), api.DefaultSettings()
	settings.MaxScriptBytes = 256 << 20
	change := api.EncodeSettings(nil, api.SettingsChange{Settings: settings})
	command := overRedis(evalOf("local s = ('x'):rep(2^23) return {s, s, s, s, s}"))
	got := l.apply(api.Entry{Raise: api.RefusalsSince},
		api.Request{Kind: api.SettingsCommand, Command: change}, api.Request{Command: command})[1].Reply
	want := store.New().Apply(&statemachine.Context{Version: api.RefusalsSince, Settings: settings},
		command).Reply
	if len(got) < statemachine.MaxDeliveredBytes || !slices.Equal(got, want) {
		t.Errorf("the reply has %d bytes, want %d", len(got), len(want))
	}
}
