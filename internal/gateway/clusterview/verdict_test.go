package clusterview

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

func learner(id uint64, s *api.Status) Node {
	lag := uint64(7)
	return Node{ID: id, Learner: true, Lag: &lag, Status: s}
}

func TestVerdict(t *testing.T) {
	leader := upVoter(1, "leader", api.HealthOK, 9, "aa")
	follower := upVoter(2, "follower", api.HealthOK, 8, "bb")
	stranger := upVoter(3, "follower", api.HealthOK, 9, "aa")
	stranger.Status.ClusterID = "c2"
	forming := upVoter(1, "follower", api.HealthBootstrapping, 0, "")
	forming.Status.ClusterID = ""
	for _, c := range []struct {
		name    string
		nodes   []Node
		verdict string
		words   string
	}{
		{"a learner", []Node{leader, follower, upVoter(3, "follower", api.HealthOK, 9, "aa"),
			learner(4, &api.Status{NodeID: 4, Role: "learner", Health: api.HealthDegraded})}, "ok",
			"3 of 3 voters available, can tolerate 1 failure; node 4 is a learner with a lag of 7"},
		{"a full learner", []Node{leader,
			learner(4, &api.Status{NodeID: 4, Role: "learner", Health: api.HealthDiskFull})}, "ok",
			"node 4 is a learner with a lag of 7, and its disk is full"},
		{"a silent learner", []Node{leader, learner(4, nil)}, "ok",
			"node 4 is an unreachable learner with a lag of 7"},
		{"one removed", []Node{leader, {ID: 5, Status: &api.Status{NodeID: 5,
			Health: api.HealthQuarantined, Reason: "node 5 was removed"}}}, "ok",
			"node 5 is not a member: node 5 was removed"},
		{"one that asks to join", []Node{leader, {ID: 6, Status: &api.Status{NodeID: 6,
			Health: api.HealthBootstrapping, Reason: "this node asks to join"}}}, "ok",
			"node 6 is not a member: this node asks to join"},
		{"whole", []Node{leader, follower, upVoter(3, "follower", api.HealthOK, 9, "aa")}, "ok",
			"node 1 is the leader; 3 of 3 voters available, can tolerate 1 failure"},
		{"one away", []Node{leader, follower, downVoter(3)}, "degraded",
			"node 3 unreachable; 2 of 3 voters available, cannot tolerate a failure"},
		{"minority", []Node{leader, downVoter(2), downVoter(3)}, "no_leader",
			"1 of 3 voters available, but a majority needs 2"},
		{"nobody leads", []Node{upVoter(1, "candidate", api.HealthNoLeader, 9, "aa"), follower},
			"no_leader", "no leader is elected: node 1 is no_leader: its reason"},
		{"forming", []Node{forming, downVoter(2)}, "bootstrapping", "node 1: its reason"},
		{"one that loads its data", []Node{leader,
			upVoter(2, "follower", api.HealthBootstrapping, 0, "")}, "degraded",
			"node 2 is bootstrapping: its reason"},
		{"slow disk", []Node{leader, upVoter(2, "follower", api.HealthDiskStalled, 8, "bb")},
			"degraded", "node 2 is disk_stalled: its reason"},
		{"one wiped", []Node{leader, follower, upVoter(3, "follower", api.HealthQuarantined, 0, "")},
			"degraded", "node 1 is the leader; 2 of 3 voters available, cannot tolerate a failure; node " +
				"3 is quarantined: its reason"},
		{"one wiped, one away", []Node{leader, downVoter(2),
			upVoter(3, "follower", api.HealthQuarantined, 0, "")}, "no_leader",
			"1 of 3 voters available, but a majority needs 2"},
		{"another state", []Node{leader, upVoter(2, "follower", api.HealthOK, 9, "bb")}, "diverged",
			"nodes 1 and 2 have both applied entry 9"},
		{"another cluster", []Node{leader, follower, stranger}, "diverged", "h is in cluster c2"},
	} {
		o := &View{Nodes: c.nodes}
		o.Judge()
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
		nodes []Node
		dev   bool
		well  bool
		words string
	}{
		{"whole", []Node{leader, follower}, false, true, ""},
		{"a silent learner", []Node{leader, learner(4, nil)}, false, false, ""},
		{"a learner", []Node{leader, learner(4, follower.Status)}, false, false, ""},
		{"a warning", []Node{warns, follower}, false, false, ""},
		{"an urgent warning of a follower", []Node{leader, cannotRestart}, false, false, ""},
		{"an advisory warning", []Node{leader, advised}, false, true, ""},
		{"one away", []Node{leader, follower, downVoter(3)}, false, false,
			"Restart node 3 with the same flags"},
		{"one away of dev", []Node{leader, follower, downVoter(3)}, true, false, "dev start 3`."},
		{"two away", []Node{leader, downVoter(2), downVoter(3)}, false, false,
			"Restart nodes 2 and 3 with the same flags and data directory. " +
				"Starting any one of them restores a majority."},
		{"a full disk", []Node{leader, upVoter(2, "follower", api.HealthDiskFull, 9, "aa")}, false,
			false, "Free disk space on node 2"},
		{"one that loads its data", []Node{upVoter(1, "follower", api.HealthBootstrapping, 0, "")},
			false, false, "Wait for node 1 to finish loading"},
		{"nobody leads", []Node{upVoter(1, "candidate", api.HealthNoLeader, 9, "aa"), follower},
			false, false, "check again"},
	} {
		o := &View{Nodes: c.nodes}
		o.Judge()
		next := o.Advise(Operator{Command: "drystone", IsDev: c.dev})
		if !strings.Contains(next, c.words) || (c.words == "") != (next == "") ||
			o.FullyHealthy() != c.well {
			t.Errorf("%s: %v, %q; want %v, %q", c.name, o.FullyHealthy(), next, c.well, c.words)
		}
	}
}

// upVoter returns the view of a reachable voter.
func upVoter(id uint64, role string, health api.Health, applied uint64, hash string) Node {
	return Node{ID: id, Answers: true, Voter: true, HTTP: "h", Status: &api.Status{
		NodeID: id, Role: role, Term: 4, Health: health, Reason: "its reason", Applied: applied,
		StateHash: hash, ClusterID: "c1",
	}}
}

func downVoter(id uint64) Node { return Node{ID: id, Voter: true} }
