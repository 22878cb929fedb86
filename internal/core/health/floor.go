package health

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Floor is how a node fares with the lowest cluster version at which it serves.
type Floor struct {
	Version     uint64 // see replica.Config.MinVersion
	IsKeptBelow bool   // see replica.Replica.IsKeptBelowFloor
}

// isBelowFloor reports whether the applied cluster version is too low for the node to serve.
func (v *View) isBelowFloor() bool { return v.Applied.Point.Version < v.Floor.Version }

// whyNeedsUpgrade returns why the node stays below the floor until an operator acts, or "".
func (v *View) whyNeedsUpgrade() string {
	switch {
	case !v.isBelowFloor():
		return ""
	case v.Raft.Leader == 0:
		return v.OutdatedPeer
	case v.Floor.IsKeptBelow:
		return fmt.Sprintf("the leader, node %d, keeps the cluster at version %d, and this node's "+
			"release serves only at version %d or later. Send requests to the nodes of release %s. To "+
			"raise the version, first restart this node without --hold-upgrades, if it has that flag. "+
			"Then restart the nodes of %[4]s without --hold-upgrades, and start, upgrade or remove each "+
			"member that is down or runs an older release. To keep the version instead, start this node "+
			"with release %[4]s, because without the flag it raises the version as the leader",
			v.Raft.Leader, max(1, v.Applied.Point.Version), v.Floor.Version, api.PreviousRelease)
	}
	return ""
}
