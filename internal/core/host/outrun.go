package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// The writes outrun a snapshot if the leader compacts entries that the follower needs after it,
// before that follower has caught up (catchup.go has the bounds). The follower then needs another
// snapshot, which may go on for as long as the writes do. This file only detects that, for a
// warning.
const (
	// minOutrunSnapshots is how many snapshots in a row must be outrun. A burst explains the first.
	minOutrunSnapshots = 2

	// outageElections is for how many election timeouts a follower must be silent to count as down.
	// A busy follower's replies may be late by a few.
	outageElections = 10
)

// catchUp is the progress of a follower that has received a whole snapshot, and has neither caught
// up nor been down since.
type catchUp struct {
	snapshot raft.Index // of the last one that it has received
	isOutrun bool       // that snapshot is counted in outrun
	outrun   int        // snapshots in a row

	installedAt uint64     // ms; when it had acknowledged the snapshot; 0: it has not
	goal        raft.Index // the commit index when it had loaded the snapshot; 0: it has not
}

// OutrunFollowers returns the followers whose snapshots the writes keep outrunning, as of the last
// tick. The caller may keep the result.
func (h *Host) OutrunFollowers() []raft.NodeID { return h.outrunFollowers }

// recordTransfer takes the end of a snapshot transfer, when the log begins at first.
func (h *Host) recordTransfer(x Shipped, first raft.Index) {
	if !x.OK {
		return
	}
	c, isKnown := h.catchUps[x.To]
	if isKnown && c.snapshot == x.Meta.LastIncludedIndex {
		return
	}
	if isKnown {
		c.countIfOutrun(first) // a transfer may begin and end between two ticks
	}
	if h.catchUps == nil {
		h.catchUps = make(map[raft.NodeID]catchUp)
	}
	h.catchUps[x.To] = catchUp{snapshot: x.Meta.LastIncludedIndex, outrun: c.outrun}
}

// countIfOutrun counts the snapshot once, if the log, which begins at first, has a gap after it.
// Call it only for a follower that needs a snapshot.
func (c *catchUp) countIfOutrun(first raft.Index) {
	if !c.isOutrun && c.snapshot+1 < first {
		c.isOutrun = true
		c.outrun++
	}
}

// checkOutrun updates the result of OutrunFollowers.
func (h *Host) checkOutrun(s *raft.Status) {
	h.outrunFollowers = nil
	if len(h.catchUps) == 0 {
		return
	}
	remaining := make(map[raft.NodeID]catchUp)
	for _, p := range s.Progress {
		c, isKnown := h.catchUps[p.ID]
		isDown := p.QuietTicks > outageElections*h.config.Clock.Quiet
		if !isKnown || isDown || h.replica.PeerSpace(p.ID) == api.SpaceNone {
			continue
		}
		if c.advance(h.now, s, p, h.replica.ReportedAt(p.ID)) {
			continue
		}
		remaining[p.ID] = c
		if c.outrun >= minOutrunSnapshots {
			h.outrunFollowers = append(h.outrunFollowers, p.ID)
		}
	}
	h.catchUps = remaining
}

// advance takes a follower's progress and the time of its last report, and reports whether it has
// caught up. Its match index alone does not show that, because it accepts entries while it loads
// the snapshot. It sends no reports until that is done.
func (c *catchUp) advance(now uint64, s *raft.Status, p raft.Progress, reportedAt uint64) bool {
	if p.State == raft.ProgressSnapshot {
		c.countIfOutrun(s.FirstIndex)
		return false
	}
	if c.installedAt == 0 {
		c.installedAt = now
	}
	if c.goal == 0 && reportedAt > c.installedAt {
		c.goal = s.Commit
	}
	return c.goal != 0 && p.Match >= c.goal
}
