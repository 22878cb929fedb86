package members

import (
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

func who(c string) string { return strings.Repeat(c, 32) }

// TestFirstMembersAreAlikeEverywhere: nodes that met the same directories, in whatever order, begin
// their logs with the same bytes.
func TestFirstMembersAreAlikeEverywhere(t *testing.T) {
	one := storage.PeerIdentity{Node: 1, Incarnation: who("a")}
	two := storage.PeerIdentity{Node: 2, Incarnation: who("b")}
	a := storage.Identity{Node: 1}.Form([]storage.PeerIdentity{two, one})
	b := storage.Identity{Node: 2}.Form([]storage.PeerIdentity{one, two})
	m := First(a)
	if !m.Equal(First(b)) || m.String() != "{1 2}" {
		t.Fatalf("%v and %v", m, First(b))
	}
	if e, ok := RosterOf(m).Holder(2); !ok || e.Incarnation != who("b") || e.Peer != "" {
		t.Errorf("node 2 is %+v", e)
	}
}

// TestWhoIsListenedTo are handshakes with a node that has applied a membership: 1 and 2 are voters,
// 3 was removed, 4 was replaced and its number waits.
func TestWhoIsListenedTo(t *testing.T) {
	s := &Configuration{
		Members: raft.Members{Voters: []raft.NodeID{1, 2}},
		Roster: Roster{
			{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
			{Node: 3, Incarnation: who("c")}, {Node: 4, Incarnation: who("d")},
			{Node: 4, Generation: 1},
		},
	}
	for _, c := range []struct {
		node               uint64
		directory, cluster string
		want               wire.HelloCode
	}{
		{2, "b", "us", wire.HelloOK}, {2, "b", "", wire.HelloOK}, // had not formed it yet
		{2, "e", "", wire.HelloWiped}, {3, "c", "us", wire.HelloRemoved},
		{3, "e", "", wire.HelloUsed}, {4, "d", "us", wire.HelloRemoved},
		{4, "e", "", wire.HelloVacant}, {9, "e", "", wire.HelloNotMember},
		// Let in by a leader of whom only later entries tell.
		{9, "e", "us", wire.HelloOK}, {4, "e", "us", wire.HelloOK}, {2, "e", "us", wire.HelloOK},
	} {
		got := s.Knows(wire.Hello{Node: c.node, Incarnation: who(c.directory), Cluster: c.cluster}, "us")
		if got.Code != c.want || (got.Code == "") != (got.Detail == "") {
			t.Errorf("node %d with %s of cluster %q: %+v, want %q", c.node, c.directory, c.cluster, got,
				c.want)
		}
	}
}

// aLeader is what a leader of three voters and a learner knows; 3 is silent, and 4 far behind.
func aLeader() (raft.Status, Roster) {
	r := Roster{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
		{Node: 3, Incarnation: who("c")}, {Node: 4, Incarnation: who("d")},
		{Node: 5, Incarnation: who("e")},
	}
	return raft.Status{
		ID: 1, Role: raft.Leader, LastIndex: 1000,
		Members: raft.Members{
			Voters: []raft.NodeID{1, 2, 3}, Learners: []raft.NodeID{4}, Directory: r.Encode(nil),
		},
		Progress: []raft.Progress{
			{ID: 2, Match: 1000, State: raft.ProgressReplicate},
			{ID: 3, Match: 900, State: raft.ProgressReplicate, QuietTicks: 99},
			{ID: 4, Match: 10, State: raft.ProgressReplicate},
		},
	}, r
}

func code(r *Refusal) api.Code {
	if r == nil {
		return ""
	}
	return r.Code
}

// TestDismissed: a member goes only if enough of those who stay answer now (reliability: one
// request must not take the majority).
func TestDismissed(t *testing.T) {
	s, r := aLeader()
	for _, c := range []struct {
		node    uint64
		replace bool
		want    string
		refused api.Code
	}{
		{3, false, "{1 2 + 4}", ""}, {3, true, "{1 2 + 4}", ""}, {4, false, "{1 2 3}", ""},
		{2, false, "", api.CodeUnsafeChange}, {1, true, "", api.CodeUnsafeChange},
		{5, false, "{}", ""}, {5, true, "", api.CodeNumberUsed}, // removed before
		{9, false, "", api.CodeNoSuchMember},
	} {
		to, refused := dismissed(s, r, c.node, c.replace, 30)
		if code(refused) != c.refused || refused == nil && to.String() != c.want {
			t.Errorf("node %d, replace %v: %v, %+v", c.node, c.replace, to, refused)
		}
		if refused == nil && RosterOf(to).Vacant(c.node) != c.replace {
			t.Errorf("node %d, replace %v: the roster is %+v", c.node, c.replace, RosterOf(to))
		}
	}
	s.Progress[1].QuietTicks, s.Progress[1].Match = 1, 0 // the leader is new, and has not heard it yet
	_, refused := dismissed(s, r, 2, false, 30)
	if code(refused) != api.CodeUnsafeChange || !refused.Passing {
		t.Errorf("node 3 has not been heard, and 2 goes: %+v", refused)
	}
	s.Progress[1].QuietTicks = 99
	if _, refused = dismissed(s, r, 2, false, 30); refused == nil || refused.Passing {
		t.Errorf("node 3 is silent, and 2 goes: %+v", refused)
	}
	s.Members.Voters, s.Members.Learners = []raft.NodeID{1}, nil
	if _, refused := dismissed(s, r, 1, false, 30); code(refused) != api.CodeUnsafeChange {
		t.Errorf("the last voter: %+v", refused)
	}
}

// TestPromoted: a learner that lags is none that a majority may depend on.
func TestPromoted(t *testing.T) {
	s, r := aLeader()
	if _, refused := promoted(s, r, 4, 30); code(refused) != api.CodeLearnerBehind {
		t.Errorf("far behind: %+v", refused)
	}
	s.Progress[2].Match = 990
	to, refused := promoted(s, r, 4, 30)
	if refused != nil || to.String() != "{1 2 3 4}" {
		t.Errorf("caught up: %v, %+v", to, refused)
	}
	if to, refused := promoted(s, r, 2, 30); refused != nil || len(to.Voters) > 0 {
		t.Errorf("a voter: %v, %+v", to, refused)
	}
	if _, refused := promoted(s, r, 5, 30); code(refused) != api.CodeNoSuchMember {
		t.Errorf("no member: %+v", refused)
	}
}

// TestWhereMembersAre: who is let in is where it says, whatever lists say of its number; of the
// others what they told themselves counts first, and what people said last.
func TestWhereMembersAre(t *testing.T) {
	s, r := aLeader()
	r[2].Generation = 1
	r = slices.Insert(r, 2, Entry{Node: 3, Incarnation: who("8")})
	s.Members.Directory = append(r, Entry{Node: 6, Generation: 1}).Encode(nil)
	plan, refused := PlanFor(api.AdminRequest{
		Op: api.AdminJoin, Node: 6, Incarnation: who("f"), Peer: "new:6",
	}, 30)
	if refused != nil {
		t.Fatal(refused.Detail)
	}
	to, refused := Target(s, plan, func(e Entry) string {
		if e.Node == 2 && e.Incarnation == who("b") {
			return "told:2"
		}
		return e.Peer
	})
	if refused != nil {
		t.Fatal(refused.Detail)
	}
	for node, want := range map[uint64]string{
		1: "", 2: "told:2", 3: "", 4: "", 6: "new:6",
	} {
		if held, _ := RosterOf(to).Holder(node); held.Peer != want {
			t.Errorf("node %d is at %q, want %q", node, held.Peer, want)
		}
	}
}

// TestAddress: whom to believe about where a member is.
func TestAddress(t *testing.T) {
	r := Roster{
		{Node: 2, Incarnation: who("b")}, {Node: 3, Incarnation: who("c")},
		{Node: 3, Generation: 1, Incarnation: who("d"), Peer: "roster:3"},
	}
	f := &Configuration{raft.Members{Voters: []raft.NodeID{2, 3, 4}}, r}
	for name, c := range map[string]struct {
		id      uint64
		given   string
		contact Contact
		want    string
	}{
		"nothing is known":      {4, "", Contact{}, ""},
		"people's word":         {2, "given", Contact{}, "given"},
		"against its own":       {2, "given", Contact{who("b"), "told", true, false}, "given"},
		"nobody else said":      {2, "", Contact{who("b"), "told", false, false}, "told"},
		"a later one, heard":    {2, "given", Contact{who("9"), "told", true, false}, "told"},
		"a later one, unheard":  {2, "given", Contact{who("9"), "told", false, false}, "given"},
		"moved":                 {2, "given", Contact{who("b"), "told", true, true}, "told"},
		"the roster":            {3, "given", Contact{}, "roster:3"},
		"newer than the roster": {3, "given", Contact{who("d"), "told", false, false}, "told"},
		"the former one's":      {3, "given", Contact{who("c"), "told", true, false}, "roster:3"},
	} {
		if got := f.Address(c.id, c.given, c.contact); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// TestWhoMissedItsAdmission: a member that does not know that it is one is sent to ask, unless it
// is a founder whose first start can end still.
func TestWhoMissedItsAdmission(t *testing.T) {
	us := storage.Identity{Node: 1}.Form([]storage.PeerIdentity{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
		{Node: 3, Incarnation: who("c")},
	})
	applied := func(voters []raft.NodeID, more ...Entry) *Configuration {
		r := append(RosterOf(First(us)), more...)
		return ConfigurationOf(raft.Members{Voters: voters, Directory: r.Encode(nil)})
	}
	all := []raft.NodeID{1, 2, 3}
	for name, c := range map[string]struct {
		s         *Configuration
		node      uint64
		directory string
		cluster   string
		want      wire.HelloCode
	}{
		"a founder":             {applied(all), 2, "b", "", wire.HelloOK},
		"of whom one is gone":   {applied(all[:2]), 2, "b", "", wire.HelloVacant},
		"that has formed":       {applied(all[:2]), 2, "b", us.Cluster, wire.HelloOK},
		"the one that is gone":  {applied(all[:2]), 3, "c", "", wire.HelloRemoved},
		"let in later":          {applied(append(all, 4), newcomer()), 4, "d", "", wire.HelloVacant},
		"let in, and knows it":  {applied(append(all, 4), newcomer()), 4, "d", us.Cluster, wire.HelloOK},
		"a wiped one":           {applied(all), 2, "e", "", wire.HelloWiped},
		"nobody knows this one": {applied(all), 9, "e", "", wire.HelloNotMember},
	} {
		got := Self{Identity: us, Applied: c.s}.Check(wire.Hello{
			Node: c.node, To: 1, Incarnation: who(c.directory), Cluster: c.cluster,
		})
		if got.Code != c.want {
			t.Errorf("%s: %+v, want %q", name, got, c.want)
		}
	}
}

// TestNumberThatWasGivenAway: a directory whose number another one has by the log is refused, also
// where its removal is not applied yet: what a leader sends to that number is not for it.
func TestNumberThatWasGivenAway(t *testing.T) {
	us := storage.Identity{Node: 1}.Form([]storage.PeerIdentity{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
	})
	self := Self{Identity: us, Applied: ConfigurationOf(First(us))}
	former := wire.Hello{Node: 2, To: 1, Incarnation: who("b"), Cluster: us.Cluster}
	if got := self.Check(former); got.Code != wire.HelloOK {
		t.Errorf("before: %+v", got)
	}
	r := append(self.Applied.Roster, Entry{Node: 2, Generation: 1, Incarnation: who("c")})
	self.InForce = ConfigurationOf(raft.Members{
		Voters: []raft.NodeID{1}, Learners: []raft.NodeID{2}, Directory: r.Encode(nil),
	})
	if got := self.Check(former); got.Code != wire.HelloRemoved {
		t.Errorf("since: %+v", got)
	}
}

func newcomer() Entry { return Entry{Node: 4, Incarnation: who("d")} }

// TestSpeaks: from the moment a number is given to another directory, the former one is not heard
// under it, whatever connection it has still.
func TestSpeaks(t *testing.T) {
	r := Roster{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
		{Node: 2, Generation: 1, Incarnation: who("c")}, {Node: 3, Incarnation: who("d")},
	}
	f := &Configuration{raft.Members{Voters: []raft.NodeID{1}, Learners: []raft.NodeID{2}}, r}
	for _, c := range []struct {
		node      uint64
		directory string
		want      bool
	}{
		{1, "a", true}, {2, "b", false}, {2, "c", true}, {9, "e", true}, {1, "f", true},
		{3, "d", true}, {3, "e", true}, // removed: told so by the handshake
	} {
		if got := f.Speaks(c.node, who(c.directory)); got != c.want {
			t.Errorf("node %d with %s: %v", c.node, c.directory, got)
		}
	}
}

// engine is a leader of which a test says how it stands.
type engine struct{ status raft.Status }

func (e *engine) Status() raft.Status              { return e.status }
func (e *engine) Transfer(raft.NodeID) error       { return nil }
func (e *engine) Reconfigure(m raft.Members) error { e.status.Members = m; return nil }

// TestNewLeaderWaits: a leader that has not heard the others yet does not refuse what will be safe
// in a moment; if it never is, the refusal says what was missing.
func TestNewLeaderWaits(t *testing.T) {
	s, _ := aLeader()
	s.CommittedTerm, s.MembersIndex, s.Commit = true, 7, 7
	s.Progress[0].Match = 0
	e := &engine{s}
	plan, _ := PlanFor(api.AdminRequest{Op: api.AdminRemove, Node: 3}, 30)
	c := Change{Next: plan, Where: func(Entry) string { return "" }}
	if index, refused := c.Step(e); index != 0 || refused != nil || c.Begun() {
		t.Fatalf("unheard: %d, %+v", index, refused)
	}
	if refused := c.Overdue(); code(refused) != api.CodeUnsafeChange {
		t.Errorf("never heard: %+v", refused)
	}
	e.status.Progress[0].Match = 1000
	if _, refused := c.Step(e); refused != nil || !c.Begun() {
		t.Errorf("heard: %+v", refused)
	}
}

// TestHandsOverFirst: a leader that is to go hands over, and nobody else does, nor for another's
// sake, nor while a change is under way.
func TestHandsOverFirst(t *testing.T) {
	leads, _ := aLeader()
	follows, joint, gone := leads, leads, leads
	follows.Role = raft.Follower
	joint.Members.Next = []raft.NodeID{2, 3}
	gone.Members.Voters = []raft.NodeID{2, 3}
	for name, c := range map[string]struct {
		status raft.Status
		op     api.AdminOp
		node   uint64
		want   bool
	}{
		"itself":             {leads, api.AdminRemove, 1, true},
		"itself, replaced":   {leads, api.AdminReplace, 1, true},
		"another":            {leads, api.AdminRemove, 2, false},
		"promoted":           {leads, api.AdminPromote, 1, false},
		"a follower":         {follows, api.AdminRemove, 1, false},
		"a change under way": {joint, api.AdminRemove, 1, false},
		"no member":          {gone, api.AdminRemove, 1, false},
	} {
		if got := HandsOverFirst(api.AdminRequest{Op: c.op, Node: c.node}, c.status); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// TestInvitations: each number that waits for a directory stands in every configuration.
func TestInvitations(t *testing.T) {
	s := raft.Status{Members: raft.Members{Voters: []raft.NodeID{1}}}
	invite := func(node uint64) *Refusal {
		plan, refused := PlanFor(api.AdminRequest{Op: api.AdminAdd, Node: node}, 30)
		if refused != nil {
			t.Fatal(refused)
		}
		to, verdict := plan(s, RosterOf(s.Members))
		if verdict == nil {
			s.Members = to
		}
		return verdict
	}
	for node := range uint64(maxVacant) {
		if verdict := invite(node + 2); verdict != nil {
			t.Fatalf("node %d: %+v", node+2, verdict)
		}
	}
	if invite(2) != nil || invite(1000) == nil {
		t.Error("one that waits already is refused, or one more is not")
	}
}
