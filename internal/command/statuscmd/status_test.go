package statuscmd

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// upVoter returns the view of a reachable voter.
func upVoter(id uint64, role string, health api.Health, applied uint64, hash string) NodeView {
	return NodeView{ID: id, Answers: true, Voter: true, HTTP: "h", Status: &api.Status{
		NodeID: id, Role: role, Term: 4, Health: health, Reason: "its reason", Applied: applied,
		StateHash: hash, ClusterID: "c1",
	}}
}

func learner(id uint64, s *api.Status) NodeView {
	lag := uint64(7)
	return NodeView{ID: id, Learner: true, Lag: &lag, Status: s}
}

func downVoter(id uint64) NodeView { return NodeView{ID: id, Voter: true} }

func TestVerdict(t *testing.T) {
	leader := upVoter(1, "leader", api.HealthOK, 9, "aa")
	follower := upVoter(2, "follower", api.HealthOK, 8, "bb")
	stranger := upVoter(3, "follower", api.HealthOK, 9, "aa")
	stranger.Status.ClusterID = "c2"
	forming := upVoter(1, "follower", api.HealthBootstrapping, 0, "")
	forming.Status.ClusterID = ""
	for _, c := range []struct {
		name    string
		nodes   []NodeView
		verdict string
		words   string
	}{
		{"a learner", []NodeView{leader, follower, upVoter(3, "follower", api.HealthOK, 9, "aa"),
			learner(4, &api.Status{NodeID: 4, Role: "learner", Health: api.HealthDegraded})}, "ok",
			"3 of 3 voters available, can tolerate 1 failure; node 4 is a learner with a lag of 7"},
		{"a full learner", []NodeView{leader,
			learner(4, &api.Status{NodeID: 4, Role: "learner", Health: api.HealthDiskFull})}, "ok",
			"node 4 is a learner with a lag of 7, and its disk is full"},
		{"a silent learner", []NodeView{leader, learner(4, nil)}, "ok",
			"node 4 is an unreachable learner with a lag of 7"},
		{"one removed", []NodeView{leader, {ID: 5, Status: &api.Status{NodeID: 5,
			Health: api.HealthQuarantined, Reason: "node 5 was removed"}}}, "ok",
			"node 5 is not a member: node 5 was removed"},
		{"one that asks to join", []NodeView{leader, {ID: 6, Status: &api.Status{NodeID: 6,
			Health: api.HealthBootstrapping, Reason: "this node asks to join"}}}, "ok",
			"node 6 is not a member: this node asks to join"},
		{"whole", []NodeView{leader, follower, upVoter(3, "follower", api.HealthOK, 9, "aa")}, "ok",
			"node 1 is the leader; 3 of 3 voters available, can tolerate 1 failure"},
		{"one away", []NodeView{leader, follower, downVoter(3)}, "degraded",
			"node 3 unreachable; 2 of 3 voters available, cannot tolerate a failure"},
		{"minority", []NodeView{leader, downVoter(2), downVoter(3)}, "no_leader",
			"1 of 3 voters available, but a majority needs 2"},
		{"nobody leads", []NodeView{upVoter(1, "candidate", api.HealthNoLeader, 9, "aa"), follower},
			"no_leader", "no leader is elected: node 1 is no_leader: its reason"},
		{"forming", []NodeView{forming, downVoter(2)}, "bootstrapping", "node 1: its reason"},
		{"one that loads its data", []NodeView{leader,
			upVoter(2, "follower", api.HealthBootstrapping, 0, "")}, "degraded",
			"node 2 is bootstrapping: its reason"},
		{"slow disk", []NodeView{leader, upVoter(2, "follower", api.HealthDiskStalled, 8, "bb")},
			"degraded", "node 2 is disk_stalled: its reason"},
		{"one wiped", []NodeView{leader, follower, upVoter(3, "follower", api.HealthQuarantined, 0, "")},
			"degraded", "node 1 is the leader; 2 of 3 voters available, cannot tolerate a failure; node " +
				"3 is quarantined: its reason"},
		{"one wiped, one away", []NodeView{leader, downVoter(2),
			upVoter(3, "follower", api.HealthQuarantined, 0, "")}, "no_leader",
			"1 of 3 voters available, but a majority needs 2"},
		{"another state", []NodeView{leader, upVoter(2, "follower", api.HealthOK, 9, "bb")}, "diverged",
			"nodes 1 and 2 have both applied entry 9"},
		{"another cluster", []NodeView{leader, follower, stranger}, "diverged", "h is in cluster c2"},
	} {
		o := &ClusterView{Nodes: c.nodes}
		o.judge()
		if o.Verdict != c.verdict || !strings.Contains(o.Reason, c.words) {
			t.Errorf("%s: %s: %s; want %s with %q", c.name, o.Verdict, o.Reason, c.verdict, c.words)
		}
	}
}

// TestAdvice: the status says what to do about each problem, and nothing if there is none.
func TestAdvice(t *testing.T) {
	leader := upVoter(1, "leader", api.HealthOK, 9, "aa")
	follower := upVoter(2, "follower", api.HealthOK, 8, "bb")
	warns := upVoter(1, "leader", api.HealthOK, 9, "aa")
	warns.Status.Warning = "its table is half full"
	cannotRestart := upVoter(2, "follower", api.HealthOK, 8, "bb")
	advised := upVoter(2, "follower", api.HealthOK, 8, "bb")
	cannotRestart.Status.Warn(warning.AllowPlain, "plain")
	cannotRestart.Status.Warn(warning.CertificateNotReplaced, "useless")
	advised.Status.Warn(warning.CertificateExpiring, "soon")
	for _, c := range []struct {
		name  string
		nodes []NodeView
		dev   bool
		well  bool
		words string
	}{
		{"whole", []NodeView{leader, follower}, false, true, ""},
		{"a silent learner", []NodeView{leader, learner(4, nil)}, false, false, ""},
		{"a learner", []NodeView{leader, learner(4, follower.Status)}, false, false, ""},
		{"a warning", []NodeView{warns, follower}, false, false, ""},
		{"an urgent warning of a follower", []NodeView{leader, cannotRestart}, false, false, ""},
		{"an advisory warning", []NodeView{leader, advised}, false, true, ""},
		{"one away", []NodeView{leader, follower, downVoter(3)}, false, false,
			"Restart node 3 with the same flags"},
		{"one away of dev", []NodeView{leader, follower, downVoter(3)}, true, false, "dev start 3`."},
		{"two away", []NodeView{leader, downVoter(2), downVoter(3)}, false, false,
			"Restart nodes 2 and 3 with the same flags and data directory. " +
				"Starting any one of them restores a majority."},
		{"a full disk", []NodeView{leader, upVoter(2, "follower", api.HealthDiskFull, 9, "aa")}, false,
			false, "Free disk space on node 2"},
		{"one that loads its data", []NodeView{upVoter(1, "follower", api.HealthBootstrapping, 0, "")},
			false, false, "Wait for node 1 to finish loading"},
		{"nobody leads", []NodeView{upVoter(1, "candidate", api.HealthNoLeader, 9, "aa"), follower},
			false, false, "check again"},
	} {
		o := &ClusterView{Nodes: c.nodes}
		o.judge()
		next := o.advise("drystone", c.dev)
		if !strings.Contains(next, c.words) || (c.words == "") != (next == "") ||
			o.fullyHealthy() != c.well {
			t.Errorf("%s: %v, %q; want %v, %q", c.name, o.fullyHealthy(), next, c.well, c.words)
		}
	}
}

// A replaced node with an empty directory still reports that it needs replacing, so the status
// hides its reason. A node that still has its old directory keeps its reason.
func TestJustReplaced(t *testing.T) {
	for cluster, want := range map[string]string{"": "about to rejoin\n", "c1": "its reason\n"} {
		replaced := upVoter(2, "follower", api.HealthQuarantined, 0, "")
		replaced.Voter = false
		replaced.Status.ClusterID = cluster
		replaced.Status.Engine = "native"
		o := &ClusterView{
			Nodes: []NodeView{upVoter(1, "leader", api.HealthOK, 9, "aa"), replaced}, Expected: []uint64{2},
		}
		o.judge()
		var b strings.Builder
		o.print(&b)
		if !strings.Contains(b.String(), want) || o.fullyHealthy() {
			t.Errorf("there is no %q, or all is well, in\n%s", want, b.String())
		}
	}
}

// TestMergeMembership: the status lists the members that the newest leader reports, not those of a
// node that was removed or away.
func TestMergeMembership(t *testing.T) {
	leader := upVoter(1, "leader", api.HealthOK, 9, "aa")
	leader.Voter, leader.Status.Members = false, []api.MemberStatus{
		{ID: 1, Voter: true}, {ID: 2, Voter: true, HTTP: "h2"}, {ID: 4},
	}
	removed := upVoter(3, "follower", api.HealthQuarantined, 5, "bb")
	removed.Voter, removed.Status.Members = false, []api.MemberStatus{
		{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}, {ID: 9, Voter: true},
	}
	o := &ClusterView{Nodes: []NodeView{removed, leader, {HTTP: "h2", Error: "no answer"}}}
	o.mergeMembership()
	for _, n := range o.Nodes {
		voter, learner := n.ID <= 2, n.ID == 4
		if n.Voter != voter || n.Learner != learner || n.ID == 9 || n.ID == 0 {
			t.Errorf("node %d is a voter: %v, a learner: %v", n.ID, n.Voter, n.Learner)
		}
	}
	if len(o.Nodes) != 4 {
		t.Errorf("the nodes are %+v", o.Nodes)
	}
}

func TestRespondingOfRelease02(t *testing.T) {
	recent, old := uint64(20), uint64(5000)
	members := []api.MemberStatus{
		{ID: 1}, {ID: 2, ContactMs: &recent}, {ID: 3, ContactMs: &old}, {ID: 4},
	}
	for _, m := range withResponding(members, 1) {
		if want := m.ID <= 2; m.Responding != want {
			t.Errorf("node %d: responding = %t, want %t", m.ID, m.Responding, want)
		}
	}
	members[0].Responding = true
	if withResponding(members, 1)[1].Responding {
		t.Error("the report of a node that sets Responding was overruled")
	}
}

func TestVerdictNeedsTheAvailabilityOfEachVoter(t *testing.T) {
	leader := upVoter(1, "leader", api.HealthOK, 9, "aa")
	leader.Status.Members = []api.MemberStatus{{ID: 1, Availability: api.VoterAvailable}, {ID: 2}}
	o := ClusterView{Nodes: []NodeView{leader, upVoter(2, "follower", api.HealthOK, 9, "aa")}}
	o.fetchAvailability(t.Context(), nil)
	o.judge()
	if o.Verdict != "degraded" || !strings.Contains(o.Reason, "did not arrive") {
		t.Errorf("%s: %s", o.Verdict, o.Reason)
	}
}
