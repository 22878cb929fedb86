package handlers_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// describeGroup returns the lag and the count of read entries that XINFO GROUPS reports.
func describeGroup(s *redistest.Store) string {
	s.MustDo(redistest.ScriptOf(`local g = call('xinfo', 'groups', 's')[1]
call('set', 'info', 'lag ' .. g[12] .. ', read ' .. g[10])`))
	return string(s.X.Find("info").Value)
}

func TestGroupLagAfterATrim(t *testing.T) {
	for version, want := range map[uint64]string{
		api.GroupLagSince - 1: "lag 9, read 1; lag 7, read 3",
		api.GroupLagSince:     "lag 2, read 1; lag 0, read 10",
	} {
		s := newGroupStore(t, 10, 1)
		s.Ctx.Version = version
		s.MustDo(groupWords("xreadgroup group g a count 1 streams s >"))
		s.MustDo(redistest.ScriptOf("call('xtrim', 's', 'maxlen', 2)"))
		got := describeGroup(s)
		s.MustDo(groupWords("xreadgroup group g a streams s >"))
		got += "; " + describeGroup(s)
		if got != want {
			t.Errorf("version %d: %q, want %q", version, got, want)
		}
	}
}

func TestGroupLagFollowsCountersThatWereSet(t *testing.T) {
	s := newGroupStore(t, 10, 1)
	s.MustDo(groupWords("xreadgroup group g a count 1 streams s >"))
	s.MustDo(groupWords("xsetid s 99999999999999-0 entriesadded 1000"))
	if got, want := describeGroup(s), "lag 999, read 1"; got != want {
		t.Errorf("%q, want %q as in Redis", got, want)
	}
}

func TestGroupLagIsExactOrUnknown(t *testing.T) {
	slow.Long(t)
	const check = `local g = call('xinfo', 'groups', 's')[1]
local left = #call('xrange', 's', '(' .. g[8], '+')
local full = call('xinfo', 'stream', 's', 'full')[18][1]
if g[12] ~= full[8] or g[12] and g[12] ~= left then call('del', 's') end`
	// A position that a client sets by hand has a count of its own until the next read.
	const thenRead = ") for _ = 1, 13 do call('xadd', 's', '1-*', 'f', 'v') end " +
		"call('xreadgroup', 'group', 'g', 'a', 'count', 1, 'streams', 's', '>'"
	steps := []string{
		"'xadd', 's', '1-*', 'f', 'v'", "'xadd', 's', '1-*', 'f', 'v'", "'xdel', 's', '1-N'",
		"'xadd', 's', 'maxlen', 2, '1-*', 'f', 'v'", "'xtrim', 's', 'minid', '1-N'",
		"'xreadgroup', 'group', 'g', 'a', 'count', 2, 'streams', 's', '>'",
		"'xgroup', 'setid', 's', 'g', '1-N', 'entriesread', 3" + thenRead,
		"'xclaim', 's', 'g', 'a', 0, '1-0', 'lastid', '1-N'" + thenRead,
	}
	for seed := range uint64(30) {
		s, random := redistest.NewStore(t), rand.New(rand.NewPCG(seed, 0))
		s.MustDo(groupWords("xgroup|create s g 0 mkstream"))
		for range 40 {
			step := strings.Replace(steps[random.IntN(len(steps))], "N", fmt.Sprint(random.IntN(12)), 1)
			s.MustDo(redistest.ScriptOf("call(" + step + ")\n" + check))
			if s.X.Find("s").Type == 0 {
				t.Fatalf("seed %d: the lag is wrong after %s", seed, step)
			}
		}
	}
}
