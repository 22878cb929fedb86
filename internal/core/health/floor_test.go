package health

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

func TestFloorInTheStatus(t *testing.T) {
	const floor, outdated = 15, "node 3 runs an older drystone"
	for name, c := range map[string]struct {
		version     uint64
		leader      raft.NodeID
		isKeptBelow bool
		peer        string
		health      api.Health
		reason      string
	}{
		"before the raise": {14, 2, false, "", api.HealthDegraded, "catching up"},
		"kept below":       {14, 2, true, "", api.HealthNeedsUpgrade, "keeps the cluster at version 14"},
		"just raised":      {15, 2, true, "", api.HealthOK, "node 2 is the leader"},
		"at the start":     {0, 0, false, "", api.HealthNoLeader, "no leader"},
		"among old peers":  {0, 0, false, outdated, api.HealthNeedsUpgrade, outdated},
		"one old peer":     {14, 2, false, outdated, api.HealthDegraded, "catching up"},
		"an election":      {15, 0, false, outdated, api.HealthNoLeader, "no leader"},
	} {
		v := View{Floor: Floor{Version: floor, IsKeptBelow: c.isKeptBelow}, OutdatedPeer: c.peer}
		v.Raft.Leader = c.leader
		v.Applied.Point.Version = c.version
		v.Applied.Room = 1 << 20
		s := v.Status()
		if s.Health != c.health || !strings.Contains(s.Reason, c.reason) {
			t.Errorf("%s: the health is %s, because %s", name, s.Health, s.Reason)
		}
		if s.IsBelowFloor != (c.version < floor) {
			t.Errorf("%s: IsBelowFloor is %v", name, s.IsBelowFloor)
		}
	}
}

// A node with --hold-upgrades exits if the restart of the old leader makes it campaign, so it must
// lose the flag before that restart.
func TestFloorReasonOrdersTheSteps(t *testing.T) {
	v := View{Floor: Floor{Version: api.MinClusterVersion, IsKeptBelow: true}}
	v.Raft.Leader = 2
	reason := v.whyNeedsUpgrade()
	rest := reason
	for _, step := range []string{
		"first restart this node without --hold-upgrades",
		"Then restart the nodes of " + api.PreviousRelease + " without --hold-upgrades",
		"To keep the version instead, start this node with release " + api.PreviousRelease,
	} {
		var found bool
		_, rest, found = strings.Cut(rest, step)
		if !found {
			t.Fatalf("the reason lacks %q, or has it too early: %s", step, reason)
		}
	}
}
