package store_test

import (
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A reply of 16 MiB holds 15 entries of this size, and its spare room holds 14.
const pageEntryBytes = 1 << 20

// pagedStore has a stream s of 17 entries. The group "new" has read none, and "old" all.
type pagedStore struct {
	*store.Store
	t   *testing.T
	ctx statemachine.Context
}

func newPagedStore(t *testing.T, version uint64) *pagedStore {
	s := &pagedStore{store.New(), t, redistest.NewStore(t).Ctx}
	s.ctx.Version = version
	s.ctx.Settings.MaxScriptBytes = 64 << 20
	value := make([]byte, pageEntryBytes)
	add := redis.AddEntry{Generate: redis.GenerateID, Values: [][]byte{nil, value}}
	add.Name = "s"
	for range 17 {
		s.do(add)
	}
	s.do(redistest.WordsOf("xgroup|create s new 0"))
	s.do(redistest.WordsOf("xgroup|create s old 0"))
	for range 2 {
		s.do(redistest.WordsOf("xreadgroup group old a streams s >"))
	}
	return s
}

func (s *pagedStore) do(request any) execution.Reply {
	s.t.Helper()
	s.ctx.Op++
	r, err := execution.DecodeReply(s.Apply(&s.ctx, dispatch.EncodeIn(nil, 0, request)).Reply)
	if err != nil || r.Code != execution.OK {
		s.t.Fatalf("%T has the code %d and the error %v", request, r.Code, err)
	}
	return r
}

func (s *pagedStore) fromView(script string) execution.Reply {
	query := dispatch.EncodeIn(nil, 0, scripting.ReadEval{Eval: redistest.ScriptOf(script)})
	view := s.Query(&s.ctx, query).View.(*dispatch.View)
	return view.Query(query, func([]byte) bool { return true }, func() bool { return false })
}

func TestPageIsCutOnlyIfItsRequestWouldFail(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	words := func(format string, count int) any {
		return redistest.WordsOf(fmt.Sprintf(format, count))
	}
	xread := func(count int) any {
		return redis.ReadStreams{From: []redis.Position{{Name: "s"}}, Count: uint64(count)}
	}
	const xreadScript = "return call('xread', 'count', %d, 'streams', 's', 0)"
	rewind := redistest.WordsOf("xgroup|setid s new 0")
	requests := map[string]func(count int) any{
		"XREAD in MULTI": func(n int) any { return redistest.MultiOf(1, rewind, xread(n)) },
		"XREADGROUP in MULTI": func(n int) any {
			return redistest.MultiOf(1, rewind, words("xreadgroup group new a count %d streams s >", n))
		},
		"XAUTOCLAIM in MULTI": func(n int) any {
			return redistest.MultiOf(1, words("xautoclaim s old b 0 0 count %d", n))
		},
		"XREAD in a script": func(n int) any { return redistest.ScriptOf(fmt.Sprintf(xreadScript, n)) },
	}
	for version, whole := range map[uint64]int{api.WholePagesSince - 1: 14, api.WholePagesSince: 15} {
		s := newPagedStore(t, version)
		expect := func(name string, r execution.Reply, want int) {
			t.Helper()
			if got := r.ResultBytes() / pageEntryBytes; got != want {
				t.Errorf("version %d: %s returns %d entries, want %d", version, name, got, want)
			}
		}
		for count, want := range map[int]int{15: whole, 17: 14} {
			for name, request := range requests {
				expect(fmt.Sprint(name, " with COUNT ", count), s.do(request(count)), want)
			}
			expect("a read-only script", s.fromView(fmt.Sprintf(xreadScript, count)), want)
		}
		s.do(rewind)
		plain := words("xreadgroup group new a count %d streams s >", 15)
		expect("a plain XREADGROUP", s.do(plain), whole)

		// The page alone would fit, but not with the reply behind it. The first attempt is undone.
		count := redistest.ScriptOf("return call('incr', 'runs')")
		large := redistest.ScriptOf("return string.rep('x', 2^20)")
		expect("a page and a large reply", s.do(redistest.MultiOf(1, count, xread(15), large)), 14+1)
		if runs := s.do(count); string(runs.Values[0]) != ":2\r\n" {
			t.Errorf("version %d: the second increment returns %q", version, runs.Values)
		}
	}
}
