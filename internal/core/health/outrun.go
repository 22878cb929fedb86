package health

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// addOutrunWarning adds one warning about the followers that need one snapshot after another.
func (v *View) addOutrunWarning(s *api.Status) {
	if len(v.Outrun) == 0 || v.Raft.Role != raft.Leader {
		return
	}
	var ids []uint64
	for _, id := range v.Outrun {
		ids = append(ids, uint64(id))
	}
	s.Warn(warning.RepeatedSnapshots, fmt.Sprintf("%s cannot catch up, and will need one snapshot "+
		"after another: while a snapshot is sent and loaded, more log is written than the nodes keep "+
		"in memory. Pause or slow the writes until this warning ends. To prevent it, raise "+
		"--trailing-bytes on all nodes, or add memory", words.Nodes(ids)))
}
