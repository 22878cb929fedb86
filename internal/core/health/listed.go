package health

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
)

// addListedWarning warns if --cluster lists nodes that have never been members. The cluster then
// tolerates fewer failures than its operator believes. The usual cause is that a node was started
// once before its configuration was complete.
func (v *View) addListedWarning(s *api.Status) {
	isCurrent := v.Applied.Point.Term == s.Term && s.LeaderID != 0
	if v.Joined || !isCurrent {
		return
	}
	roster := members.RosterOf(v.Raft.Members)
	var missing []uint64
	for _, node := range v.Founders {
		_, wasMember := roster.Holder(node)
		if !wasMember && !roster.Vacant(node) && !members.IsMember(v.Raft.Members, node) {
			missing = append(missing, node)
		}
	}
	if len(missing) == 0 {
		return
	}
	advice := fmt.Sprintf("Start %s with --join, which keeps the data, or correct --cluster",
		words.Nodes(missing))
	if len(s.Members) == 1 {
		s.Warn(warning.NodeAlone, fmt.Sprintf("node %d is alone in its cluster, although --cluster "+
			"also lists %s, so its writes are not replicated. Only the first start of a data directory "+
			"takes the members from --cluster. %s", s.NodeID, words.Nodes(missing), advice))
		return
	}
	s.Warn(warning.ListedNotMember, fmt.Sprintf("--cluster lists %s, which the cluster has never "+
		"admitted. %s", words.Nodes(missing), advice))
}
