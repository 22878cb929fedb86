package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// A snapshot is outrun if the leader compacts the entries that follow it before the receiving
// follower has caught up (catchup.go has the bounds). The follower then needs another snapshot, and
// this may repeat for as long as the writes go on. This file only detects that, for a warning.
const (
	// minOutrunSnapshots is how many of a follower's snapshots in a row must be outrun (the log after
	// them compacted too early) before there is a warning. A single one may be due to a burst of
	// writes.
	minOutrunSnapshots = 2

	// outageElections is the number of election timeouts for which a follower must be silent to count
	// as down. A busy follower's replies may be a few election timeouts late.
	outageElections = 10
)

// catchUp is the progress of a follower that has received a whole snapshot, and has neither caught
// up nor been down since.
type catchUp struct {
	snapshot raft.Index // the index of the last snapshot that the follower has received
	isOutrun bool       // the log after that snapshot is gone; outrun already counts it
	outrun   int        // how many snapshots in a row the log's compaction has outrun

	installedAt uint64     // ms; when the follower acknowledged the snapshot; 0: not yet
	goal        raft.Index // the commit index when the follower had loaded it; 0: not yet
}

// OutrunFollowers returns the followers that need one snapshot after another, because the log is
// compacted before they catch up. The result is as of the last tick, and the caller may keep it.
func (h *Host) OutrunFollowers() []raft.NodeID { return h.outrunFollowers }

// recordTransfer records the end of a snapshot transfer. first is the first index of the log.
func (h *Host) recordTransfer(x Shipped, first raft.Index) {
	if !x.OK {
		return
	}
	c, isKnown := h.catchUps[x.To]
	if isKnown && c.snapshot == x.Meta.LastIncludedIndex {
		return
	}
	if isKnown {
		c.countIfOutrun(first) // checkOutrun misses a transfer that lies between two ticks
	}
	if h.catchUps == nil {
		h.catchUps = make(map[raft.NodeID]catchUp)
	}
	h.catchUps[x.To] = catchUp{snapshot: x.Meta.LastIncludedIndex, outrun: c.outrun}
}

// countIfOutrun counts the snapshot as outrun, once, if there is a gap between it and first, the
// first index of the log. Call it only for a follower that needs a snapshot.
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

// advance updates c from the follower's progress p and the time of its last report (api.ReadAsk),
// and returns whether the follower has caught up. The match index alone does not show that, because
// a follower accepts entries while it loads the snapshot. It sends no reports until it has loaded
// it.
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
