package clusterview

import (
	"fmt"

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
func (o *View) adviseUnavailable() (steps []string) {
	voters := o.upButUnavailable()
	for _, id := range voters.Unavailable() {
		switch voters[id] {
		case api.VoterBehind:
			steps = append(steps, fmt.Sprintf("Stop no other node until node %d has caught up.", id))
		case api.VoterStopping:
			steps = append(steps, fmt.Sprintf("Stop no other node until node %d is back.", id))
		case api.VoterSilent:
			steps = append(steps, fmt.Sprintf("If node %d does not answer the leader soon, check that "+
				"the other nodes can reach its peer address.", id))
		}
	}
	return steps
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
