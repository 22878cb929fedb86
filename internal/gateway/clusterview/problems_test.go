package clusterview

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// threeVoters returns the nodes of a healthy cluster that node 1 leads.
func threeVoters() (nodes []Node) {
	for id := uint64(1); id <= 3; id++ {
		n := upVoter(id, "follower", api.HealthOK, 9, "aa")
		n.Status.LeaderID = 1
		for member := uint64(1); member <= 3; member++ {
			row := api.MemberStatus{ID: member, Voter: true, Responding: true}
			if id == 1 {
				row.Availability = api.VoterAvailable
			}
			n.Status.Members = append(n.Status.Members, row)
		}
		nodes = append(nodes, n)
	}
	nodes[0].Status.Role = "leader"
	return nodes
}

func setHealth(n Node, health api.Health, reason string) {
	n.Status.Health = health
	n.Status.Reason = reason
}

// miss makes a node report that another one does not respond.
func miss(n Node, id uint64) {
	setHealth(n, api.HealthDegraded,
		fmt.Sprintf("node 1 is the leader; node %d is not responding to this node", id))
	n.Status.Members[id-1].Responding = false
	if n.Status.Role == "leader" {
		n.Status.Members[id-1].Availability = api.VoterSilent
	}
}

func TestProblemsBlameTheRightMember(t *testing.T) {
	const alone = "no leader: this node reaches 1 of 3 voters, but a quorum needs 2"
	for name, c := range map[string]struct {
		disturb    func(nodes []Node)
		conditions string
		problems   []string // the nodes of each, and the beginning of its steps
	}{
		"nothing": {func([]Node) {}, "[ok ok ok]", nil},
		"a follower lags": {func(n []Node) {
			setHealth(n[0], api.HealthDegraded, "node 1 is the leader; node 3 is catching up with the log")
			n[0].Status.Members[2].Availability = api.VoterBehind
		}, "[ok ok lagging]", []string{"[3] Stop no other node"}},
		"a follower applies slowly": {func(n []Node) {
			setHealth(n[1], api.HealthDegraded, "node 1 is the leader; this node is catching up")
		}, "[ok lagging ok]", []string{"[2] Wait for node 2"}},
		"a follower is down": {func(n []Node) {
			miss(n[0], 3)
			miss(n[1], 3)
			n[2] = Node{ID: 3}
		}, "[ok ok unreachable]", []string{"[3] Restart node 3"}},
		"a follower is cut off": {func(n []Node) {
			miss(n[0], 3)
			miss(n[1], 3)
			setHealth(n[2], api.HealthNoLeader, alone)
		}, "[ok ok cut_off]", []string{"[3] If node 3 does not answer"}},
		"only an HTTP address is unreachable": {func(n []Node) {
			n[2] = Node{ID: 3}
		}, "[ok ok unknown]", []string{"[3] Check that the other nodes can reach the HTTP address"}},
		"a link between followers has failed": {func(n []Node) {
			miss(n[1], 3)
		}, "[ok degraded ok]", []string{"[2] Check that node 2 can reach the peer addresses"}},
		"all nodes are apart": {func(n []Node) {
			n[0].Status.Role = "follower"
			for _, n := range n {
				setHealth(n, api.HealthNoLeader, alone)
			}
		}, "[no_leader no_leader no_leader]", []string{"[] No node reaches a majority"}},
		"the observer reaches no other node": {func(n []Node) {
			miss(n[1], 1)
			miss(n[1], 3)
			setHealth(n[1], api.HealthNoLeader, alone)
			n[0] = Node{ID: 1}
			n[2] = Node{ID: 3}
		}, "[unreachable no_leader unreachable]", []string{"[] This node may only be cut off"}},
		"the observer reaches a majority, which has no leader yet": {func(n []Node) {
			n[0] = Node{ID: 1}
			for _, n := range n[1:] {
				setHealth(n, api.HealthNoLeader, "no leader")
				n.Status.Members[0].Responding = false
			}
		}, "[unreachable no_leader no_leader]", []string{"[] Restart node 1"}},
		"a follower is stopping": {func(n []Node) {
			n[0].Status.Members[2].Availability = api.VoterStopping
		}, "[ok ok stopping]", []string{"[3] Stop no other node until node 3 is back"}},
		"a follower does not hear the leader": {func(n []Node) {
			setHealth(n[2], api.HealthNoLeader, alone)
		}, "[ok ok cut_off]", []string{"[3] If node 3 does not answer"}},
		"the data is at its quota": {func(n []Node) {
			for _, n := range n {
				setHealth(n, api.HealthMemoryFull, "full")
				n.Status.DataBytes = 9
				n.Status.Settings.MaxDataBytes = 9
			}
		}, "[at_quota at_quota at_quota]", []string{"[1 2 3] Remove data"}},
		"two backups fail": {func(n []Node) {
			n[0].Status.Warn(warning.BackupFailing, "it fails")
			n[1].Status.Warn(warning.BackupFailing, "it fails")
		}, "[ok ok ok]", []string{"[1 2] Check that the --backup-to folder of nodes 1 and 2"}},
		"files are missing while a node is down": {func(n []Node) {
			miss(n[0], 3)
			n[1].Status.Warn(warning.FilesMissing, "they are missing")
			n[2] = Node{ID: 3}
		}, "[ok ok unreachable]", []string{"[] Run `drystone backup FILE` before", "[3] ", "[2] "}},
	} {
		nodes := threeVoters()
		c.disturb(nodes)
		o := Collect(nodes)
		var conditions []Condition
		for _, n := range o.Nodes {
			conditions = append(conditions, o.Condition(&n))
		}
		problems := o.Problems(Operator{Program: "drystone", Command: "drystone"})
		if fmt.Sprint(conditions) != c.conditions || len(problems) != len(c.problems) {
			t.Errorf("%s: the conditions are %v, and the problems %v", name, conditions, problems)
			continue
		}
		for i, p := range problems {
			got := fmt.Sprint(p.Nodes, " ", p.Next)
			if !strings.HasPrefix(got, c.problems[i]) || p.Cause == "" {
				t.Errorf("%s: problem %d is %v, want %q", name, i, p, c.problems[i])
			}
		}
	}
}

// The reader of a page may be in any directory, where another dev cluster may be the default.
func TestProblemsNameTheDevDirectory(t *testing.T) {
	nodes := threeVoters()
	miss(nodes[0], 3)
	nodes[2] = Node{ID: 3}
	op := Operator{Program: "drystone", Command: "drystone", IsDev: true, DevDir: "/second"}
	next := Collect(nodes).Problems(op)[0].Next
	for _, want := range []string{"dev start 3 --dir /second`", "dev status --dir /second`"} {
		if !strings.Contains(next, want) {
			t.Errorf("the advice %q lacks %q", next, want)
		}
	}
}
