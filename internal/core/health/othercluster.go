package health

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// addOtherClusterWarning warns if another cluster runs at a member's address, or takes this node
// for one of its members. Both clusters may accept writes. No advice gives up a restored or
// recovered cluster, which its operator has chosen, and which may have the only copy of its later
// writes.
func (v *View) addOtherClusterWarning(s *api.Status) {
	switch {
	case v.Successor != "":
		s.Warn(warning.OldClusterRunning, fmt.Sprintf("the restored or recovered cluster %s runs beside "+
			"this one, and the two do not share writes. Leave the nodes of that cluster as they are. If it "+
			"has replaced this cluster, export any writes that only this one has, then stop this "+
			"cluster's nodes, and keep their directories. Otherwise move the member whose address it "+
			"has taken", v.Successor))
	case v.CalledBy != "" && v.Lineage != 0:
		s.Warn(warning.CalledByOtherCluster, fmt.Sprintf("this cluster was restored or recovered, but "+
			"members of cluster %s still run, and keep calling this node. With a majority they accept "+
			"writes, which do not reach this cluster. Export any such writes, then stop those members, "+
			"and keep their directories. This node's log has their addresses", v.CalledBy))
	case v.CalledBy != "":
		s.Warn(warning.CalledByOtherCluster, fmt.Sprintf("members of cluster %s keep calling this node "+
			"as their node %d, and the two clusters do not share writes. If this node has lost its data "+
			"directory, and belongs in that cluster, stop it, move its directory away, run `drystone "+
			"member replace %[2]d` at one of those members, and start it with --join (Options.Join). "+
			"Otherwise stop those members. This node's log has their addresses", v.CalledBy, s.NodeID))
	}
}
