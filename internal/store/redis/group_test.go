package redis

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

func groupWords(command string) Words {
	a := bytes.Fields([]byte(command))
	return Words{Command: string(a[0]), Arguments: a[1:]}
}

// newGroupStore returns a store whose stream s has entries of a size, and the group g.
func newGroupStore(t *testing.T, entries, size int) *testStore {
	s := newTestStore(t)
	add := AddEntry{Generate: GenerateID, Values: [][]byte{nil, make([]byte, size)}}
	for add.Name = "s"; entries > 0; entries-- {
		s.mustDo(add)
	}
	s.mustDo(groupWords("xgroup|create s g 0"))
	return s
}

func storedGroup(s *testStore) *keyspace.Group {
	d := s.x.Dict(keyspace.Stream, "s")
	g, _ := d.Group("g")
	return g
}

func TestGroupReadTakesFewerAtALimit(t *testing.T) {
	s, read := newGroupStore(t, 40, 1<<19), groupWords("xreadgroup group g a streams s >")
	s.ctx.Settings.MaxScriptBytes = 1 << 20
	before := s.x.Hash()
	r := s.do(Exec{Steps: [][]byte{EncodeIn(nil, 0, read)}})
	if r.Code != execution.Refused || s.x.Hash() != before {
		t.Errorf("a MULTI has the code %d, and should be undone", r.Code)
	}
	taken := len(s.mustDo(read).Values) - 3
	if g := storedGroup(s); taken%40 == 0 || g.PendingCount() != taken || g.Waiting() != 40-taken {
		t.Errorf("%d entries were taken, %d are pending, %d wait", taken, g.PendingCount(), g.Waiting())
	}
}

func TestGroupPollRefreshesCoarsely(t *testing.T) {
	s, read := newGroupStore(t, 1, 1), groupWords("xreadgroup group g a streams s >")
	for _, step := range []struct {
		ms     uint64
		writes bool
	}{{0, true}, {refreshMs - 1, false}, {1, true}, {1, false}} {
		s.ctx.ReadTime = max(s.ctx.LogTime, s.ctx.ReadTime) + step.ms
		before := s.x.Hash()
		if r := s.mustDo(Poll{read}); (len(r.Values) == 0) != step.writes || s.x.Hash() != before {
			t.Fatalf("%+v: the poll returns %q, or has changed the data", step, r.Values)
		} else if step.writes {
			s.ctx.LogTime = s.ctx.ReadTime
			s.mustDo(read)
		}
	}
}

func TestGroupsCountTowardsTheQuota(t *testing.T) {
	s := newGroupStore(t, 200, 1)
	before := s.x.Bytes()
	s.mustDo(groupWords("xreadgroup group g a count 50 streams s >"))
	s.mustDo(groupWords("xreadgroup group g b streams s >"))
	grown := s.x.Bytes()
	s.mustDo(groupWords("xgroup|delconsumer s g a"))
	s.mustDo(groupWords("xgroup|delconsumer s g b"))
	if grown < before+200*keyspace.PendingBytes || s.x.Bytes() != before {
		t.Errorf("the data has had %d, %d and %d bytes", before, grown, s.x.Bytes())
	}
	for i := 0; ; i++ {
		usage := s.x.Usage()
		s.mustDo(groupWords(fmt.Sprint("xgroup|create s ", i, strings.Repeat("g", 500), " 0")))
		if !s.x.Admits(usage, 1) {
			break
		} else if s.x.Bytes() > 20<<20 {
			t.Fatal("groups grow past the ceiling")
		}
	}
	if s.mustDo(scriptOf("call('del', 's')")); s.x.Bytes() > 4096 {
		t.Errorf("%d bytes are left", s.x.Bytes())
	}
}

func FuzzGroupRead(f *testing.F) {
	f.Add("group streams c count 1 noack block 0 streams a b > 0")
	f.Fuzz(func(t *testing.T, line string) {
		var p parser
		r := parseGroupRead(&p, bytes.Fields([]byte(line)))
		if len(r.keys) != len(r.ids) || (len(r.keys) == 0) != (p.Err != nil) {
			t.Fatalf("keys %q, IDs %q, error %v", r.keys, r.ids, p.Err)
		}
	})
}
