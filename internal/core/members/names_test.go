package members

import (
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

func TestNameIsOneVisibleWord(t *testing.T) {
	valid := []string{"a", "1a", "-1", "10.0.0.1:7000", "zürich", "<b>", strings.Repeat("x", 255)}
	for _, name := range valid {
		if err := CheckName(name); err != nil {
			t.Errorf("%q %v", name, err)
		}
	}
	for _, name := range []string{
		"", "0", "007", "99999999999999999999999", "a b", "a\n", "\x1b[2J", "a\u202e", "a\u00a0", "\xff",
		strings.Repeat("x", 256),
	} {
		if CheckName(name) == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}

// namedCluster has the members 1 "one", 2 and 3 "three". Node 4 "four" waits for a replacement, and
// node 6 "six" was removed.
func namedCluster() (raft.Status, Roster) {
	r := Roster{
		{Node: 1, Incarnation: who("a"), Name: "one"}, {Node: 2, Incarnation: who("b")},
		{Node: 3, Incarnation: who("c"), Name: "three"}, {Node: 4, Incarnation: who("d"), Name: "four"},
		{Node: 4, Generation: 1, Name: "four"}, {Node: 6, Incarnation: who("e"), Name: "six"},
	}
	return raft.Status{Members: with([]raft.NodeID{1, 2, 3}, nil, r)}, r
}

func TestNameDecidesTheJoinersID(t *testing.T) {
	for what, c := range map[string]struct {
		q       api.AdminRequest
		id      uint64
		refusal api.Code
	}{
		"a new name":          {q: api.AdminRequest{Name: "new"}, id: 5},
		"and an ID":           {q: api.AdminRequest{Name: "new", Node: 9}, id: 9},
		"a removed member's":  {q: api.AdminRequest{Name: "six"}, id: 5},
		"a replaced member's": {q: api.AdminRequest{Name: "four"}, id: 4},
		"and its ID":          {q: api.AdminRequest{Name: "four", Node: 4}, id: 4},
		"and another ID":      {q: api.AdminRequest{Name: "four", Node: 9}, refusal: "member_exists"},
		"a member's":          {q: api.AdminRequest{Name: "one"}, refusal: "member_exists"},
		"for a vacant ID":     {q: api.AdminRequest{Name: "one", Node: 4}, refusal: "member_exists"},
		"neither ID nor name": {refusal: "bad_command"},
		"only digits":         {q: api.AdminRequest{Name: "7", Node: 9}, refusal: "bad_command"},

		"waiting, and expected": {q: api.AdminRequest{Name: "four", Waiting: true}, id: 4},
		"waiting, and not added": {
			q: api.AdminRequest{Name: "new", Waiting: true}, refusal: "no_such_member",
		},
		"a removed directory": {
			q: api.AdminRequest{Name: "six", Incarnation: who("e")}, refusal: "number_used",
		},
		"a member under another ID": {
			q: api.AdminRequest{Node: 9, Incarnation: who("c")}, refusal: "member_exists",
		},
	} {
		s, r := namedCluster()
		c.q.Op = api.AdminJoin
		if c.q.Incarnation == "" {
			c.q.Incarnation = who("f")
		}
		var to raft.Members
		plan, refused := PlanFor(c.q, 30)
		if refused == nil {
			to, refused = plan(s, r)
		}
		e, _ := RosterOf(to).FindDirectory(c.q.Incarnation)
		if code(refused) != c.refusal || e.Node != c.id || c.id != 0 && e.Name != c.q.Name {
			t.Errorf("%s: %+v, %+v", what, e, refused)
		}
		if c.id == 0 {
			continue
		}
		if again, refused := plan(raft.Status{Members: to}, RosterOf(to)); len(again.Voters) > 0 ||
			refused != nil {
			t.Errorf("%s: a retry leads to %v, %+v", what, again, refused)
		}
	}
}

func TestNameIsRegisteredOnlyIfFree(t *testing.T) {
	for _, c := range []struct{ announced, want [3]string }{
		{[3]string{}, [3]string{"one", "", "three"}},
		{[3]string{"uno", "six", "three"}, [3]string{"uno", "six", "three"}},
		{[3]string{"x", "x", "x"}, [3]string{"x", "", "three"}},
		{[3]string{"three", "four", "a\nb"}, [3]string{"one", "", "three"}},
	} {
		s, before := namedCluster()
		r, changed := before.Named(s.Members, func(e Entry) string { return c.announced[e.Node-1] })
		got := [3]string{r[0].Name, r[1].Name, r[2].Name}
		if got != c.want || changed == slices.Equal(r, before) {
			t.Errorf("%q: %q, changed: %v", c.announced, got, changed)
		}
	}
}
