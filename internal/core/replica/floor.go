package replica

import "github.com/drystone-store/drystone/internal/core/api"

// Below Config.MinVersion, the floor, a node sends no write and serves no linearizable read. That
// normally ends with the next entry, so requests just wait. But a leader of the previous release
// may keep the cluster below the floor, because upgrades are held or a member is down. This file
// detects that, so that the node refuses requests at once, and their clients use another node.

// floorTimeoutRetries is how long a leader may serve below the floor before its follower refuses
// requests, as a multiple of RetryMs. With a RetryMs of 300 that is 900 ms. A leader of the
// previous release needs some of that time to meet all members of a new cluster.
const floorTimeoutRetries = 3

// floorWait tracks a follower's wait for its current leader to raise the cluster to the floor.
type floorWait struct {
	deadline uint64 // by Replica.continuousNow; 0: the leader has answered no ReadIndex request
	index    uint64 // the leader's newest entry at some time after the deadline; 0: not known yet
}

// isBelowFloor reports whether the applied cluster version is below Config.MinVersion.
func (r *Replica) isBelowFloor() bool { return r.version < r.config.MinVersion }

// IsKeptBelowFloor reports whether the leader has had enough time to raise the cluster to the
// floor, and has not done so. It is false while this node has yet to apply the leader's entries,
// however long that takes, because one of them may raise the version.
func (r *Replica) IsKeptBelowFloor() bool {
	return r.isBelowFloor() && r.floorWait.index > 0 && r.applied >= r.floorWait.index
}

// trackFloorWait takes the leader's answer to a ReadIndex request that was sent at the time sentAt.
func (r *Replica) trackFloorWait(sentAt uint64, m *api.ReadAnswer) {
	w := &r.floorWait
	switch {
	case r.lead != nil || !r.isBelowFloor():
	case w.deadline == 0:
		w.deadline = r.continuousNow() + floorTimeoutRetries*r.config.RetryMs
	case w.index == 0 && sentAt >= w.deadline:
		w.index = max(m.Index, m.Flight)
	}
}

// refuseBelowFloor refuses the writes and reads that have waited for the floor in vain.
func (r *Replica) refuseBelowFloor() {
	if !r.IsKeptBelowFloor() {
		return
	}
	r.refuseUnsent(api.CodeQuarantined, func(_ *api.Request, w *waiter) bool { return !w.internal })
	r.failReads(api.CodeQuarantined, func(rd *reader) bool { return !rd.stale })
}
