package host

import (
	"errors"
	"slices"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

var (
	// ErrSetBack ends a node when a leader counts more of its log than its disk holds.
	ErrSetBack = errors.New("the data directory is missing entries that this node has " +
		"acknowledged: the directory is an older copy, or the disk lost the entries")

	// ErrForked ends a node that holds committed entries in whose place the others have put new ones.
	ErrForked = errors.New("this node has committed entries that the rest of the cluster has lost: " +
		"another node is running on an older copy of its data directory, or its disk lost the entries")

	// ErrFenced ends a node whose number a newer process has in the log.
	ErrFenced = errors.New("another process has started as this node, with a copy of its data " +
		"directory: this process can no longer accept requests")
)

// Err is why the node must stop. It is nil while the node can go on.
func (h *Host) Err() error {
	if h.err == nil && h.replica.Fenced() {
		return ErrFenced
	}
	return h.err
}

// mayStep says whether a message of consensus may reach the replica. Otherwise it is dropped like
// one that the network has lost, and its sender repeats it. before is the status when it came.
func (h *Host) mayStep(before *raft.Status, m *raft.Message) bool {
	if h.err != nil {
		return false
	}
	switch b := m.Body.(type) {
	case raft.AppendEntries:
		switch {
		case !h.hasRoomFor(b.Entries), leadsToEntries(before, &b) && h.mustDelayEntries(before):
			return false
		// A leader that cannot spare a full disk would send its whole window after each refusal.
		case !surelyMatches(before, &b) && h.replica.IsFullUnreported():
			return false
		// A former leader's entry may have lost to one of an earlier term (Figure 8).
		case m.Term >= before.Hard.CurrentTerm && forked(before, b.Entries):
			h.err = ErrForked
		default:
			h.err = members.Legible(b.Entries, raft.Members{})
		}
	case raft.Heartbeat:
		// The leader counts what this node has acknowledged, and so had before these messages came.
		if m.Term >= before.Hard.CurrentTerm && b.Commit > before.LastIndex {
			if b.Commit < h.config.Admitted { // a deposed leader counts an earlier holder of this ID
				return false
			}
			h.err = ErrSetBack
		}
	case raft.TimeoutNow:
		return !h.replica.Behind() // as the leader, it could not propose until it has caught up
	case raft.InstallSnapshot:
		// The log would begin with what is not there.
		if NeedsSnapshot(b.Meta, before.Commit, h.config.Store) {
			return false
		}
		h.err = members.Legible(nil, b.Meta.Members)
	}
	return h.err == nil
}

// leadsToEntries reports whether a message has entries, or asks about one that the log may lack.
// The refusal of the latter would make the leader send its whole window again.
func leadsToEntries(s *raft.Status, a *raft.AppendEntries) bool {
	return len(a.Entries) > 0 || !surelyMatches(s, a)
}

// surelyMatches reports whether the log is known to have the entry before those of a message.
func surelyMatches(s *raft.Status, a *raft.AppendEntries) bool {
	// §5.3: two logs with entries of the same term agree up to the earlier of these entries.
	return a.PrevLogIndex <= s.Commit || a.PrevLogIndex <= s.LastIndex && a.PrevLogTerm == s.LastTerm
}

// isReply reports whether a message can count towards a majority.
func isReply(m *raft.Message) bool {
	switch m.Body.(type) {
	case raft.VoteReply, raft.AppendReply, raft.HeartbeatReply, raft.SnapshotReply:
		return true
	}
	return false
}

// NeedsSnapshot says whether a node has not committed all of a snapshot, nor has its file.
func NeedsSnapshot(meta raft.SnapshotMeta, commit raft.Index, disk *storage.Store) bool {
	return meta.LastIncludedIndex > commit && !disk.Holds(meta)
}

// forked says whether a leader sends entries of a later term in place of those committed here.
func forked(s *raft.Status, entries []raft.Entry) bool {
	return slices.ContainsFunc(entries, func(e raft.Entry) bool {
		return e.Index <= s.Commit && e.Term > s.LastTerm
	})
}

// hasRoomFor says whether the log takes the entries of a message. A node whose disk is full falls
// behind while the others go on, but it still votes: the last of the reserve is kept for that.
func (h *Host) hasRoomFor(entries []raft.Entry) bool {
	if h.space != api.SpaceNone {
		return true
	}
	bytes := int64(0)
	for i := range entries {
		bytes += int64(len(entries[i].Data))
	}
	// A leader's first entry is empty, and may be all that it needs. Others come one message at a
	// time: what waits for the disk is not counted in the room that there is.
	s := h.replica.Status()
	return bytes == 0 || s.Durable == s.LastIndex && h.config.Store.Room()-bytes >= h.config.Reserve/8
}

// mustDelayEntries reports whether a follower must drop new entries for now. The log is in memory
// until it is applied and in a snapshot, and the majority may be faster at both. Neither depends on
// further entries, so this ends by itself.
func (h *Host) mustDelayEntries(s *raft.Status) bool {
	limit := shares.UnappliedLog.Of(h.config.MemoryBytes)
	return h.snapshotBehind || limit > 0 && h.unapplied.bytesUpTo(s.Commit) > limit
}
