package host

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// A follower that needs a snapshot also needs every entry written while the snapshot travels. If
// the leader compacted those, a follower behind a slow link would need one snapshot after another.
// So the leader retains its log until the follower has caught up, within these bounds.
const (
	// The size of the retained log is at most retainSnapshots times that of the newest snapshot, or
	// minRetainBytes if that is more. The factor 2 allows one snapshot's size for the log that was
	// written between the snapshot and the start of its transfer, and one for the log that is written
	// during the transfer. If more is written during the transfer, the link is too slow to ever keep
	// up with the writes.
	retainSnapshots = 2
	minRetainBytes  = 64 << 20

	// catchUpTimeoutMs is how long a follower that is catching up may be silent before the leader
	// stops retaining the log for it. Its connection may be down, or its heartbeats may wait behind a
	// large entry.
	catchUpTimeoutMs = 120_000
)

// trackCatchUps updates h.catchingUp: the followers that needed a snapshot and have not caught up
// since.
func (h *Host) trackCatchUps(s *raft.Status) {
	clock := h.config.Clock
	var peers []raft.NodeID
	for _, p := range s.Progress {
		begins := p.State == raft.ProgressSnapshot && p.QuietTicks <= clock.Quiet
		ends := p.State == raft.ProgressReplicate && p.Match >= s.Commit ||
			uint64(p.QuietTicks)*clock.Election > catchUpTimeoutMs*uint64(clock.Quiet)
		if h.isStuckNonVoter(p) {
			continue
		}
		if begins || !ends && slices.Contains(h.catchingUp, p.ID) {
			peers = append(peers, p.ID)
		}
	}
	if !slices.Equal(peers, h.catchingUp) {
		h.catchingUp, h.out.CatchingUp = peers, &peers
	}
}

// compact drops the log before a saved snapshot, except for the entries that followers need to
// catch up. A leader that is short of disk space retains none for them.
func (h *Host) compact(meta raft.SnapshotMeta) {
	engine := h.replica.Engine()
	s := engine.Status()
	h.trackCatchUps(&s)
	after, maxBytes := s.LastIndex, int64(0)
	for _, p := range s.Progress {
		if slices.Contains(h.catchingUp, p.ID) && h.space < api.SpaceLow {
			after = min(after, p.Match)
			maxBytes = max(minRetainBytes, retainSnapshots*h.config.Store.SnapshotBytes(),
				retainSnapshots*h.config.Store.ExportedBytes())
		}
	}
	if memory := h.config.MemoryBytes; memory > 0 {
		maxBytes = min(maxBytes, shares.RetainedLog.Of(memory))
	}
	engine.Retain(after, int(maxBytes))
	engine.Compact(meta)
}
