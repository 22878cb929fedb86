package clusterview

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// ReportedAvailability returns the availabilities in a list of members. Only a leader has them.
func ReportedAvailability(rows []api.MemberStatus) health.Availabilities {
	voters := health.Availabilities{}
	for _, m := range rows {
		if m.Availability != "" {
			voters[raft.NodeID(m.ID)] = m.Availability
		}
	}
	return voters
}

// upButUnavailable returns the voters that are running but cannot help to commit a write, for
// example because they are behind or stopping.
func (o *View) upButUnavailable() health.Availabilities {
	voters := health.Availabilities{}
	for _, n := range o.Nodes {
		isUp := n.Reported || n.Status != nil && n.Status.Health != api.HealthQuarantined
		if isUp && n.Availability != "" && n.Availability != api.VoterAvailable {
			voters[raft.NodeID(n.ID)] = n.Availability
		}
	}
	return voters
}

// adviseUnavailable returns advice for the voters that upButUnavailable lists.
func (o *View) adviseUnavailable() (steps []step) {
	voters := o.upButUnavailable()
	for _, id := range voters.Unavailable() {
		ids := []uint64{uint64(id)}
		switch voters[id] {
		case api.VoterBehind:
			text := fmt.Sprintf("Stop no other node until node %d has caught up.", id)
			steps = append(steps, step{ids, text})
		case api.VoterStopping:
			steps = append(steps, step{ids, fmt.Sprintf("Stop no other node until node %d is back.", id)})
		case api.VoterSilent:
			steps = append(steps, adviseSilent(uint64(id)))
		}
	}
	return steps
}

// adviseSilent returns the step for a node that runs, but has no contact with the leader.
func adviseSilent(id uint64) step {
	return step{[]uint64{id}, fmt.Sprintf("If node %d does not answer the leader soon, check that "+
		"the other nodes can reach its peer address.", id)}
}

// adviseLinks returns the step for nodes that follow the leader, but miss another such node.
func (o *View) adviseLinks() []step {
	var ids []uint64
	for _, n := range o.Nodes {
		if o.hasFailedLink(&n) && o.Condition(&n) == degraded {
			ids = append(ids, n.ID)
		}
	}
	if ids == nil {
		return nil
	}
	return []step{{ids, "Check that " + words.Nodes(ids) + " can reach the peer addresses of all " +
		"other nodes."}}
}

// isPartitioned reports whether all voters have sent a status, and none of them reaches a majority.
// No election can then succeed.
func (o *View) isPartitioned() bool {
	for _, n := range o.Nodes {
		if n.Voter && (n.Status == nil || !strings.Contains(n.Status.Reason, lacksQuorum)) {
			return false
		}
	}
	return true
}

// SetAvailability stores the leader's verdict on each voter.
func (o *View) SetAvailability(voters health.Availabilities) {
	for i := range o.Nodes {
		if n := &o.Nodes[i]; n.Voter {
			n.Availability = voters[raft.NodeID(n.ID)]
			o.lacksAvailability = o.lacksAvailability || n.Availability == ""
		}
	}
}
