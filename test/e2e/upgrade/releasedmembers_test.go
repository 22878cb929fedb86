package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedRoster is the expected.json of members.tar.gz.
type expectedRoster struct {
	Nodes  map[string][3]any // by name: the cluster ID, the node ID and the incarnation
	Roster struct {
		Members          []recordedMember
		Invited, Removed []uint64
		InvitedNames     map[string]uint64 `json:"invited_names"`
	}
}

type recordedMember struct {
	id         uint64
	name, role string
}

func (m *recordedMember) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(text, &[]any{&m.id, &m.name, &m.role})
}

// awaitMembers waits until a node's own copy of the roster has these members, and returns it.
func awaitMembers(t *testing.T, n *proc.Node, want []recordedMember) (roster client.Members) {
	t.Helper()
	var got []recordedMember
	poll.Eventually(t, fmt.Sprintf("node %d has the members %v", n.ID, want), func() bool {
		roster = client.Members{}
		got = nil
		read(t, n.URL()+"/v1/members?consistency=stale", &roster)
		for _, m := range roster.Members {
			role := "learner"
			if m.Voter {
				role = "voter"
			} else if m.NonVoter {
				role = "non-voter"
			}
			got = append(got, recordedMember{m.ID, m.Name, role})
		}
		return slices.Equal(got, want)
	}, poll.Report(func() any { return got }))
	return roster
}

// addNamed adds a node that joins with a name and without an ID. It does not start the node.
func addNamed(c *proc.Cluster, name string) *proc.Node {
	n := c.Add()
	n.SetArgs("serve", "--join", "--name", name, "--dir", n.Dir, "--peer", n.Peer, "--http", n.HTTP)
	return n
}

// wantCopyRefused starts the voters, and a copy of the non-voter's directory from before its join.
// The non-voter is down, so only the roster shows that it has taken part.
func wantCopyRefused(c *proc.Cluster, members []recordedMember) {
	isNonVoter := func(m recordedMember) bool { return m.role == "non-voter" }
	voters := slices.DeleteFunc(slices.Clone(members), isNonVoter)
	for _, m := range voters {
		c.Node(m.id).Start()
	}
	for _, m := range voters {
		c.Node(m.id).WaitReady()
	}
	copied := addNamed(c, "replica")
	copied.Start("--non-voter", "--cluster", c.Node(1).Peer)
	copied.WaitStatus("the refusal of the copy", func(s api.Status) bool {
		return strings.Contains(s.Reason, "member replace")
	})
	copied.Kill()
}

func TestReleasedMembers(t *testing.T) {
	forEachRelease(t, proc.Release06, []string{proc.Release06, proc.Release15}, opensReleasedMembers)
}

// opensReleasedMembers starts the nodes of a released cluster at new addresses. No member has
// --non-voter or --name, so roles and names come from the directories.
func opensReleasedMembers(t *testing.T, release string) {
	dir := t.TempDir()
	proc.ReleasedData(t, release, "members", dir)
	var want expectedRoster
	text, err := os.ReadFile(filepath.Join(dir, "expected.json"))
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil {
		t.Fatal(err)
	}
	c := proc.New(t, proc.Options{Dir: dir, Nodes: 4})
	removed, vacant := addNamed(c, "removed"), addNamed(c, "vacant")
	repairing, waiting := addNamed(c, "repairing"), addNamed(c, "waiting")
	founder := c.Node(1)
	members := want.Roster.Members
	if release != proc.Release06 {
		wantCopyRefused(c, members)
	}
	for _, m := range members {
		if n := c.Node(m.id); !n.Running() {
			n.Start()
		}
	}
	waiting.Start()
	for _, m := range members {
		c.Node(m.id).WaitReady()
		got := awaitMembers(t, c.Node(m.id), members)
		if !slices.Equal(got.Invited, want.Roster.Invited) ||
			!slices.Equal(got.Removed, want.Roster.Removed) ||
			!maps.Equal(got.InvitedNames, want.Roster.InvitedNames) {
			t.Errorf("%s has the roster %+v, and had %+v", m.name, got, want.Roster)
		}
		s := e2e.NodeStatus(t, c.Node(m.id)) // a node that has repaired itself has another incarnation
		if now := [3]any{s.ClusterID, float64(s.NodeID), s.Incarnation}; now != want.Nodes[m.name] {
			t.Errorf("%s is %v, and was %v", m.name, now, want.Nodes[m.name])
		}
	}
	waiting.WaitServing()
	s := e2e.NodeStatus(t, waiting)
	now, then := [3]any{s.ClusterID, float64(s.NodeID), s.Incarnation}, want.Nodes["waiting"]
	if release != proc.Release06 { // until it has a cluster, each start derives the other digits
		now[2] = fmt.Sprintf("%.16s", now[2])
		then[2] = fmt.Sprintf("%.16s", then[2])
	}
	if now != then {
		t.Errorf("before it is added, the waiting node is %v, and was %v", now, then)
	}

	// The replacement and the repaired node inherit their IDs and roles. The removed node stays out.
	for _, n := range []*proc.Node{removed, vacant, repairing} {
		n.Start("--cluster", founder.Peer)
	}
	members = append(members,
		recordedMember{6, "vacant", "non-voter"}, recordedMember{7, "repairing", "non-voter"})
	awaitMembers(t, founder, members)
	e2e.WantExit(t, 0, "member", "add", "waiting", waiting.Peer, "--endpoints", founder.HTTP,
		"--timeout", "1m")
	members = append(members, recordedMember{8, "waiting", "voter"})
	for _, m := range members {
		n := c.Node(m.id)
		n.WaitStatus("its health", func(s api.Status) bool { return s.Health == api.HealthOK })
		awaitMembers(t, n, members)
		for _, key := range []string{"snapshot", "log"} {
			if _, value, _ := e2e.GetKey(t, n, key); value != "stays" {
				t.Errorf("%s has %q in the key %s", m.name, value, key)
			}
		}
	}
	if now := e2e.NodeStatus(t, waiting).Incarnation; now != s.Incarnation {
		t.Errorf("the added node has the incarnation %s, and had %s", now, s.Incarnation)
	}
}
