package members

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// TestKnownToAll: a learner counts, and so does a member that is away.
func TestKnownToAll(t *testing.T) {
	r := Roster{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
		{Node: 2, Generation: 1, Incarnation: who("c")}, {Node: 3, Incarnation: who("d")},
	}
	m := raft.Members{Voters: []raft.NodeID{1, 2}, Learners: []raft.NodeID{3}}
	for _, c := range []struct {
		a, b, c, d, want uint64
	}{
		{2, 0, 2, 2, 2}, {2, 2, 0, 2, 0}, {2, 2, 2, 0, 0}, {2, 2, 2, 1, 1},
		{9, 9, 9, 9, api.ClusterVersion},
	} {
		told := map[string]uint64{who("a"): c.a, who("b"): c.b, who("c"): c.c, who("d"): c.d}
		got := KnownToAll(&Configuration{m, r}, func(e Entry) uint64 {
			return told[e.Incarnation]
		})
		if got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

// TestOutdatedNodesAreRefused: by a handshake, and by the leader that would let one in.
func TestOutdatedNodesAreRefused(t *testing.T) {
	self := Self{Version: 2}
	if got := self.Outdated(wire.Hello{Node: 4, Knows: 2}); got.Code != wire.HelloOK {
		t.Errorf("a current one: %+v", got)
	}
	got := self.Outdated(wire.Hello{Node: 4})
	words := "node 4 runs an older drystone"
	if got.Code != wire.HelloVersion || !strings.Contains(got.Detail, words) {
		t.Errorf("an old one: %+v", got)
	}
	s, r := aLeader()
	q := api.AdminRequest{Op: api.AdminJoin, Node: 4, Incarnation: who("d"), Peer: "127.0.0.1:4"}
	for version, want := range map[uint64]api.Code{0: "", 2: api.CodeMemberUnreachable} {
		plan, refused := PlanFor(q, 30)
		if refused != nil {
			t.Fatal(refused)
		}
		_, refused = Current(plan, q, func() uint64 { return version })(s, r)
		if code(refused) != want {
			t.Errorf("an old one joins version %d: %+v", version, refused)
		}
	}
}

// A replacement that names no directory was requested when its node ID had none. Only release 0.1
// never names one.
func TestLateReplacementSparesTheJoiner(t *testing.T) {
	s, r := aLeader()
	held, _ := r.Holder(4)
	for _, c := range []struct {
		incarnation string
		version     uint64
		want        api.Code
	}{{"", 1, ""}, {"", api.ClusterVersion, api.CodeMemberExists}, {held.Incarnation, 5, ""}} {
		q := api.AdminRequest{Op: api.AdminReplace, Node: 4, Incarnation: c.incarnation}
		plan, _ := PlanFor(q, 30)
		to, refused := Current(plan, q, func() uint64 { return c.version })(s, r)
		if code(refused) != c.want || (len(to.Voters) > 0) != (c.want == "") {
			t.Errorf("%+v: %v, %+v", c, to, refused)
		}
	}
}

func TestExtendedRosterWaitsForItsVersion(t *testing.T) {
	s, r := aLeader()
	for _, q := range []api.AdminRequest{{NonVoter: true}, {Name: "a"}} {
		q.Op, q.Node, q.Incarnation, q.Knows = api.AdminJoin, 9, who("9"), 7
		for version, want := range map[uint64]api.Code{6: api.CodeNeedsUpgrade, 7: ""} {
			plan, _ := PlanFor(q, 30)
			to, refused := Storable(plan, func() uint64 { return version })(s, r)
			e, admitted := RosterOf(to).Holder(9)
			if code(refused) != want || admitted != (want == "") || admitted && e != joinerOf(q) {
				t.Errorf("%+v at version %d: %+v, %+v", q, version, e, refused)
			}
		}
	}
}
