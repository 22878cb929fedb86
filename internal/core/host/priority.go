package host

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// A snapshot transfer over a slow link can take hours, and writes may depend on a voter that waits
// for a snapshot meanwhile. So a transfer gives way to one of a higher priority: it is canceled,
// and later resumes from the bytes that its peer has.

// priority orders the peers by how much the cluster depends on them.
type priority uint8

const (
	nonVoterPriority priority = iota // also for a node that is no longer a member
	learnerPriority                  // it will vote once it has caught up
	voterPriority
)

func (s *Shipper) priority(peer raft.NodeID) priority {
	switch m := s.members; {
	case m.IsVoter(peer):
		return voterPriority
	case slices.Contains(m.Learners, peer) && !m.Roster.IsNonVoter(peer):
		return learnerPriority
	}
	return nonVoterPriority
}

// due returns the waiting transfers that are ready to begin, regardless of the limit shipsMax. They
// are sorted by priority, highest first, and then by the time of their request.
func (s *Shipper) due(now uint64) (due []raft.SnapshotSend) {
	for _, x := range s.waiting {
		if !s.isSending(x.To) && now >= s.failed[x.To].until && !s.mustLeaveSpace(x.To) {
			due = append(due, x)
		}
	}
	slices.SortStableFunc(due, func(a, b raft.SnapshotSend) int {
		return cmp.Compare(s.priority(b.To), s.priority(a.To))
	})
	return due
}

// Preempt returns the peers whose snapshot transfers must now give way to a transfer of a higher
// priority. The caller must cancel them, call End for each as usual, and call Next. They stop
// counting against shipsMax at once, because a canceled transfer may take long to end: it may be
// blocked in the disk or in a program's encoder.
func (s *Shipper) Preempt(now uint64) (peers []raft.NodeID) {
	for _, peer := range s.underWay {
		if s.mustLeaveSpace(peer) {
			peers = append(peers, peer)
		}
	}
	// Among the transfers of the lowest priority, the newest gives way first. So if a voter's transfer
	// keeps failing and restarting, it interrupts the same peer each time, and the older transfer goes
	// on.
	candidates := slices.DeleteFunc(slices.Clone(s.underWay), s.mustLeaveSpace)
	slices.Reverse(candidates)
	slices.SortStableFunc(candidates, func(a, b raft.NodeID) int {
		return cmp.Compare(s.priority(a), s.priority(b))
	})
	due := s.due(now)
	withoutSlot := due[min(len(due), shipsMax-len(candidates)):]
	for i := range min(len(withoutSlot), len(candidates)) {
		if s.priority(candidates[i]) < s.priority(withoutSlot[i].To) {
			peers = append(peers, candidates[i])
		}
	}
	for _, peer := range peers {
		s.underWay = withoutPeer(s.underWay, peer)
		s.preempted = append(s.preempted, peer)
	}
	return peers
}

// ReclaimSpace records that the transfer to a peer has failed because this node's disk has no space
// for the snapshot file. Call it after End. Transfers of a lower priority are then canceled and
// keep no file, until a transfer to this peer succeeds or fails for another reason. The caller must
// close the returned snapshots.
func (s *Shipper) ReclaimSpace(to raft.NodeID) (unpinned []*storage.Outgoing) {
	if !slices.Contains(s.catchingUp, to) {
		return nil // the transfer might never be retried, so reserve no space for it
	}
	s.needSpace = append(s.needSpace, to)
	return s.unpin(s.mustLeaveSpace)
}

// mustLeaveSpace reports whether a peer of a higher priority waits for space on this node's disk.
func (s *Shipper) mustLeaveSpace(peer raft.NodeID) bool {
	return slices.ContainsFunc(s.needSpace, func(other raft.NodeID) bool {
		return s.priority(other) > s.priority(peer)
	})
}

func withoutPeer(peers []raft.NodeID, peer raft.NodeID) []raft.NodeID {
	return slices.DeleteFunc(peers, func(id raft.NodeID) bool { return id == peer })
}
