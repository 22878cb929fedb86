package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// No majority includes a non-voter, so one that is slow, full or down costs the cluster nothing
// but a warning.

// NonVoterProblems lists the non-voters that do not keep up. Only a leader knows them.
type NonVoterProblems struct {
	Full    []raft.NodeID // their disk or memory is full
	Slow    []raft.NodeID // they are behind in applying the log
	Copying []raft.NodeID // they need a snapshot
}

// addNonVoterWarning adds one warning about the non-voters among s.Members that have a problem.
func (v *View) addNonVoterWarning(s *api.Status) {
	var problems []string
	for _, m := range s.Members {
		if !m.NonVoter || m.ID == s.NodeID {
			continue
		}
		if problem := v.formatNonVoterProblem(m, s.ClusterVersion); problem != "" {
			problems = append(problems, fmt.Sprintf("node %d, a non-voter, %s", m.ID, problem))
		}
	}
	if len(problems) > 0 {
		s.Warn(warning.NonVoterUnavailable, strings.Join(problems, "; ")+". Writes are not affected")
	}
}

func (v *View) formatNonVoterProblem(m api.MemberStatus, version uint64) string {
	id := raft.NodeID(m.ID)
	switch c := v.Contact(m.ID); {
	case version < api.ClusterVersion && !c.Connected:
		return fmt.Sprintf("is not responding, and holds back cluster version %d until it is back or "+
			"removed", version+1)
	case version < api.ClusterVersion && c.Knows <= version && !c.HoldsUpgrades:
		return fmt.Sprintf("holds back cluster version %d until it is upgraded or removed", version+1)
	case !m.Responding:
		return "is not responding"
	case slices.Contains(v.NonVoters.Full, id):
		return "has no space left on its disk or in its memory"
	case slices.Contains(v.NonVoters.Slow, id):
		return "is behind in applying the log"
	case slices.Contains(v.NonVoters.Copying, id):
		return "is behind, and catches up from a snapshot"
	}
	return ""
}
