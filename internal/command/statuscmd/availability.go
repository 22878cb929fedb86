package statuscmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// The polling interval and the timeout of watchAvailability. That function is the fallback for
// statuses that lack the availability of the voters: a leader of release 0.6 never reports it, and
// before cluster version 8, no leader reports it through another node. It must poll the member list
// more than once, because under load, even a healthy follower needs a moment to reach the log index
// of the first list.
const (
	watchBackoff = 100 * time.Millisecond
	watchTimeout = 2 * time.Second
)

// fetchAvailability sets the availability of each voter. The cluster must have a leader.
func (o *ClusterView) fetchAvailability(ctx context.Context, g *cli.Globals) {
	best := o.bestStatus()
	voters := reportedAvailability(best.Members)
	if len(voters) == 0 {
		voters = o.watchAvailability(ctx, g)
	}
	for i := range o.Nodes {
		if n := &o.Nodes[i]; n.Voter {
			n.Availability = voters[raft.NodeID(n.ID)]
			o.lacksAvailability = o.lacksAvailability || n.Availability == ""
		}
	}
}

// upButUnavailable returns the voters that are running but cannot help to commit a write, for
// example because they are behind or stopping.
func (o *ClusterView) upButUnavailable() health.Availabilities {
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
func (o *ClusterView) adviseUnavailable() (steps []string) {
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

func reportedAvailability(rows []api.MemberStatus) health.Availabilities {
	voters := health.Availabilities{}
	for _, m := range rows {
		if m.Availability != "" {
			voters[raft.NodeID(m.ID)] = m.Availability
		}
	}
	return voters
}

// watchAvailability polls the list of members until no voter is behind, or watchTimeout has passed,
// and returns the availability of each voter. It returns nil if it cannot fetch any list.
func (o *ClusterView) watchAvailability(
	ctx context.Context, g *cli.Globals,
) (voters health.Availabilities) {
	var tracker health.Tracker
	began := time.Now()
	for time.Since(began) < min(watchTimeout, g.Timeout) {
		list, err := o.fetchMembers(ctx, g, client.ReadOptions{})
		if err != nil {
			break
		}
		rows := make([]api.MemberStatus, len(list.Members))
		for i, m := range list.Members {
			rows[i] = api.MemberStatus{
				ID: m.ID, Voter: m.Voter, Match: m.Match, ContactMs: m.ContactMs, Responding: m.Responding,
				Availability: api.Availability(m.Availability),
			}
		}
		if reported := reportedAvailability(rows); len(reported) > 0 {
			return reported
		}
		now := uint64(time.Since(began).Milliseconds())
		voters = tracker.ObserveRows(now, list.Index, withResponding(rows, list.Leader))
		if !slices.Contains(slices.Collect(maps.Values(voters)), api.VoterBehind) {
			break
		}
		time.Sleep(watchBackoff)
	}
	return voters
}
