package gateway

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// explainRefusal returns the detail for an error code, built from the node's status. It returns ""
// if the status adds nothing to the code.
func explainRefusal(code api.Code, s api.Status) string {
	switch code {
	case api.CodeNoLeader:
		if s.LeaderID == 0 {
			return describeLeadership(s)
		}
		if s.LagMs > 0 {
			return fmt.Sprintf("Node %d is too slow in applying its log: %s", s.NodeID,
				words.WithPeriod(s.Reason))
		}
		return "The leader did not respond before the deadline. " + describeLeadership(s)
	case api.CodeBootstrapping, api.CodeQuarantined:
		switch {
		case s.Reason == "":
		case s.NodeID == 0:
			return words.Sentence(s.Reason)
		case s.Health == api.HealthNeedsUpgrade:
			return fmt.Sprintf("Node %d needs an upgrade: %s", s.NodeID, words.WithPeriod(s.Reason))
		default:
			return fmt.Sprintf("Node %d is %s: %s", s.NodeID, code, words.WithPeriod(s.Reason))
		}
	case api.CodeDraining:
		return fmt.Sprintf("Node %d is shutting down; another node can take the request.", s.NodeID)
	case api.CodeOverload:
		return fmt.Sprintf("This request would exceed --max-inflight-bytes on node %d, or the limit "+
			"on how much data one log entry may read and write. %s", s.NodeID, describeLeadership(s))
	case api.CodeTooManySessions:
		return fmt.Sprintf("%d sessions are open, which is the limit of the setting max_sessions. "+
			"An idle session expires after %d ms (not counting time when all nodes are down).",
			s.Sessions, s.Settings.SessionTTLMs)
	case api.CodeTableFull:
		return fmt.Sprintf("The cluster stores %d replies for deduplication, and one more would "+
			"exceed the setting max_requests_bytes (%d). Replies expire after %d ms (not counting "+
			"time when all nodes are down).", s.Requests, s.Settings.MaxRequestsBytes,
			s.Settings.RequestRetentionMs)
	}
	return ""
}

// describeLeadership names the leader and counts the reachable voters. It also reports a full or
// stalled disk, or peers of too old a release, which stop progress even when all voters are up.
func describeLeadership(s api.Status) string {
	var text string
	switch s.LeaderID {
	case 0:
		text = fmt.Sprintf("Node %d has no leader (term %d)", s.NodeID, s.Term)
	case s.NodeID:
		text = fmt.Sprintf("Node %d is the leader of term %d", s.NodeID, s.Term)
	default:
		text = fmt.Sprintf("Node %d follows %s, the leader of term %d", s.NodeID, describeLeader(s),
			s.Term)
	}
	text += "; " + describeQuorum(s)
	if s.Health == api.HealthDiskFull || s.Health == api.HealthDiskStalled ||
		s.Health == api.HealthNeedsUpgrade {
		text += fmt.Sprintf(" On node %d, %s", s.NodeID, words.WithPeriod(s.Reason))
	}
	return text
}

// describeLeader returns the leader's ID, with its HTTP address if that is known.
func describeLeader(s api.Status) string {
	for _, m := range s.Members {
		if m.ID == s.LeaderID && m.HTTP != "" {
			return fmt.Sprintf("node %d (%s)", m.ID, m.HTTP)
		}
	}
	return fmt.Sprintf("node %d", s.LeaderID)
}

// describeQuorum returns a clause that states how many voters this node reaches, how many a
// majority needs, and which voters are unreachable.
func describeQuorum(s api.Status) string {
	voters := 0
	self := ""
	var unreachable []string
	for _, m := range s.Members {
		if !m.Voter {
			continue
		}
		if m.ID == s.NodeID {
			self = ", including itself"
		}
		if voters++; m.ID != s.NodeID && !isReachable(s, m) {
			unreachable = append(unreachable, strconv.FormatUint(m.ID, 10))
		}
	}
	if voters == 0 {
		return "it has no list of voters yet."
	}
	reached, majority := voters-len(unreachable), voters/2+1
	text := fmt.Sprintf("it reaches %d of %d voters%s, and needs %d", reached, voters, self, majority)
	if s.LeaderID == 0 && reached >= majority && s.Health != api.HealthDiskStalled {
		text += ", so an election should follow"
	}
	switch len(unreachable) {
	case 0:
		return text + "."
	case 1:
		return text + ": node " + unreachable[0] + " is unreachable."
	}
	return text + ": nodes " + words.List(unreachable) + " are unreachable."
}

// defaultSilentMs is how long a voter may send no message before it counts as unreachable. It
// applies if api.Status.SilentMs is 0.
const defaultSilentMs = 2_000

// isReachable reports whether a member has been in contact recently. Followers rarely send messages
// to each other, so between them an open connection is enough.
func isReachable(s api.Status, m api.MemberStatus) bool {
	if m.ContactMs == nil {
		return false
	}
	bothFollow := s.LeaderID != 0 && s.LeaderID != s.NodeID && m.ID != s.LeaderID
	return bothFollow || *m.ContactMs <= cmp.Or(s.SilentMs, defaultSilentMs)
}
