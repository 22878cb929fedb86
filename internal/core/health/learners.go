package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// addLearnerWarning adds one warning about the learners among s.Members that are not promoted for
// lack of space. Non-voters have a warning of their own.
func (v *View) addLearnerWarning(s *api.Status) {
	var problems []string
	for _, m := range s.Members {
		if !m.NonVoter && m.Responding && slices.Contains(v.FullLearners, raft.NodeID(m.ID)) {
			problems = append(problems, fmt.Sprintf("node %d, a learner, is not promoted, because it has "+
				"no space left on its disk or in its memory", m.ID))
		}
	}
	if len(problems) > 0 {
		s.Warn(warning.LearnerFull, strings.Join(problems, "; ")+". A learner does not affect "+
			"writes. Give it more space, or remove it with `member remove`")
	}
}
