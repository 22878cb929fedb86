package web

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/api"
)

// silentAfterMs is when a voter that ought to be heard counts as not answering, if the node does
// not say (api.Status.SilentMs). Voters that ask for votes, and a leader's followers, are heard
// several times a second.
const silentAfterMs = 2_000

// refusal says what in a node's view explains a code; "" when nothing does.
func refusal(code api.Code, s api.Status) string {
	switch code {
	case api.CodeNoLeader:
		if s.LeaderID == 0 {
			return leadership(s)
		}
		return "No answer came from the leader within the deadline. " + leadership(s)
	case api.CodeBootstrapping, api.CodeQuarantined:
		switch {
		case s.Reason == "":
		case s.Health == api.HealthNeedsUpgrade:
			return fmt.Sprintf("Node %d takes no part: %s", s.NodeID, stopped(s.Reason))
		default:
			return fmt.Sprintf("Node %d is %s: %s", s.NodeID, code, stopped(s.Reason))
		}
	case api.CodeDraining:
		return fmt.Sprintf("Node %d is shutting down; another node takes the request.", s.NodeID)
	case api.CodeOverload:
		return fmt.Sprintf("With this one, the bodies and replies in flight at node %d would pass "+
			"its --max-inflight-bytes, or its next log entry would do too much work. %s", s.NodeID,
			leadership(s))
	case api.CodeNoSpace:
		if s.Health == api.HealthDiskFull {
			return fmt.Sprintf("Node %d: %s", s.NodeID, stopped(s.Reason))
		}
		return fmt.Sprintf("The disk of node %d has no room for a request of this size, or those of so "+
			"many voters have none that the others are no majority.", s.NodeID)
	case api.CodeTooManySessions:
		return fmt.Sprintf("%d sessions are open, and the setting max_sessions allows no more. One "+
			"that is not used ends after %d ms of log time.", s.Sessions, s.Settings.SessionTTLMs)
	case api.CodeTableFull:
		return fmt.Sprintf("The cluster keeps %d replies, and another would pass max_requests_bytes "+
			"(%d). They go after %d ms of log time.", s.Requests, s.Settings.MaxRequestsBytes,
			s.Settings.RequestRetentionMs)
	}
	return ""
}

// leadership says who leads, how many voters answer, and what is wrong with this node's disk: then
// it has all of them, and yet decides nothing.
func leadership(s api.Status) string {
	text := leader(s)
	if s.Health == api.HealthDiskFull || s.Health == api.HealthDiskStalled {
		text += fmt.Sprintf(" On node %d, %s", s.NodeID, stopped(s.Reason))
	}
	return text
}

func leader(s api.Status) string {
	if s.LeaderID != 0 && s.LeaderID != s.NodeID {
		return fmt.Sprintf("Node %d follows %s, the leader of term %d; %s", s.NodeID,
			address(s, s.LeaderID), s.Term, voters(s))
	}
	if s.LeaderID == s.NodeID && s.LeaderID != 0 {
		return fmt.Sprintf("Node %d leads term %d; %s", s.NodeID, s.Term, voters(s))
	}
	return fmt.Sprintf("Node %d knows no leader (term %d); %s", s.NodeID, s.Term, voters(s))
}

// address names a node with the address clients use.
func address(s api.Status, id uint64) string {
	for _, m := range s.Members {
		if m.ID == id && m.HTTP != "" {
			return fmt.Sprintf("node %d (%s)", id, m.HTTP)
		}
	}
	return fmt.Sprintf("node %d", id)
}

// voters says how many voters this node hears, itself included, and how many it takes.
func voters(s api.Status) string {
	total, heard := 0, 0
	var silent []string
	for _, m := range s.Members {
		if !m.Voter {
			continue
		}
		total++
		if m.ID == s.NodeID || hears(s, m) {
			heard++
		} else {
			silent = append(silent, strconv.FormatUint(m.ID, 10))
		}
	}
	if total == 0 {
		return "it knows no voters."
	}
	needed := total/2 + 1
	text := fmt.Sprintf("%d of %d voters answer, itself included, and %d are needed", heard, total,
		needed)
	if s.LeaderID == 0 && heard >= needed && s.Health != api.HealthDiskStalled {
		text += ", so an election is due"
	}
	switch len(silent) {
	case 0:
		return text + "."
	case 1:
		return text + ": node " + silent[0] + " does not."
	}
	return text + ": nodes " + strings.Join(silent[:len(silent)-1], ", ") + " and " +
		silent[len(silent)-1] + " do not."
}

// hears says whether a member answers. A follower with a leader has no need to hear the others
// often: there the connection alone counts.
func hears(s api.Status, m api.MemberStatus) bool {
	if m.ContactMs == nil {
		return false
	}
	follows := s.LeaderID != 0 && s.LeaderID != s.NodeID && m.ID != s.LeaderID
	return follows || *m.ContactMs <= cmp.Or(s.SilentMs, silentAfterMs)
}

// sentence gives a reason its capital letter and its full stop.
func sentence(s string) string {
	first, n := utf8.DecodeRuneInString(s)
	return stopped(string(unicode.ToUpper(first)) + s[n:])
}

// stopped gives a reason its full stop, unless it ends in another.
func stopped(s string) string {
	if strings.HasSuffix(s, "?") || strings.HasSuffix(s, "?)") {
		return s
	}
	return strings.TrimSuffix(s, ".") + "."
}
