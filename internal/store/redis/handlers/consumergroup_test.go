package handlers_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func groupWords(command string) handlers.Words {
	a := bytes.Fields([]byte(command))
	return handlers.Words{Command: string(a[0]), Arguments: a[1:]}
}

// newGroupStore returns a store whose stream s has entries of a size, and the group g.
func newGroupStore(t *testing.T, entries, size int) *redistest.Store {
	s := redistest.NewStore(t)
	add := redis.AddEntry{Generate: redis.GenerateID, Values: [][]byte{nil, make([]byte, size)}}
	for add.Name = "s"; entries > 0; entries-- {
		s.MustDo(add)
	}
	s.MustDo(groupWords("xgroup|create s g 0"))
	return s
}

func storedGroup(s *redistest.Store) *keyspace.Group {
	d := s.X.Dict(keyspace.Stream, "s")
	g, _ := d.Group("g")
	return g
}

func TestGroupReadTakesFewerAtALimit(t *testing.T) {
	s, read := newGroupStore(t, 40, 1<<19), groupWords("xreadgroup group g a streams s >")
	s.Ctx.Settings.MaxScriptBytes = 1 << 20
	before := s.X.Hash()
	r := s.Do(dispatch.Exec{Steps: [][]byte{dispatch.EncodeIn(nil, 0, read)}})
	if r.Code != execution.Refused || s.X.Hash() != before {
		t.Errorf("a MULTI has the code %d, and should be undone", r.Code)
	}
	taken := len(s.MustDo(read).Values) - 3
	if g := storedGroup(s); taken%40 == 0 || g.PendingCount() != taken || g.Waiting() != 40-taken {
		t.Errorf("%d entries were taken, %d are pending, %d wait", taken, g.PendingCount(), g.Waiting())
	}
}

func TestGroupPollRefreshesCoarsely(t *testing.T) {
	s, read := newGroupStore(t, 1, 1), groupWords("xreadgroup group g a streams s >")
	for _, step := range []struct {
		ms     uint64
		writes bool
	}{{0, true}, {handlers.RefreshMs - 1, false}, {1, true}, {1, false}} {
		s.Ctx.ReadTime = max(s.Ctx.LogTime, s.Ctx.ReadTime) + step.ms
		before := s.X.Hash()
		if r := s.MustDo(handlers.Poll{Words: read}); (len(r.Values) == 0) != step.writes ||
			s.X.Hash() != before {
			t.Fatalf("%+v: the poll returns %q, or has changed the data", step, r.Values)
		} else if step.writes {
			s.Ctx.LogTime = s.Ctx.ReadTime
			s.MustDo(read)
		}
	}
}

func TestGroupsCountTowardsTheQuota(t *testing.T) {
	slow.Long(t)
	s := newGroupStore(t, 200, 1)
	before := s.X.Bytes()
	s.MustDo(groupWords("xreadgroup group g a count 50 streams s >"))
	s.MustDo(groupWords("xreadgroup group g b streams s >"))
	grown := s.X.Bytes()
	s.MustDo(groupWords("xgroup|delconsumer s g a"))
	s.MustDo(groupWords("xgroup|delconsumer s g b"))
	if grown < before+200*keyspace.PendingBytes || s.X.Bytes() != before {
		t.Errorf("the data has had %d, %d and %d bytes", before, grown, s.X.Bytes())
	}
	for i := 0; ; i++ {
		usage := s.X.Usage()
		s.MustDo(groupWords(fmt.Sprint("xgroup|create s ", i, strings.Repeat("g", 500), " 0")))
		if !s.X.Admits(usage, 1) {
			break
		} else if s.X.Bytes() > 20<<20 {
			t.Fatal("groups grow past the ceiling")
		}
	}
	if s.MustDo(redistest.ScriptOf("call('del', 's')")); s.X.Bytes() > 4096 {
		t.Errorf("%d bytes are left", s.X.Bytes())
	}
}
