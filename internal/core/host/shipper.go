package host

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// shipsMax is how many snapshots leave a node at once; more would only share the disk and the line.
const shipsMax = 2

// A peer that did not take a snapshot gets the next one after a pause that doubles, in ms.
const (
	shipPauseMin  = 100
	shipPauseMax  = 5000
	shipPauseFull = 1000 // at most, for a peer whose disk is full
)

// Shipper decides when a peer that needs entries which this log has forgotten gets a snapshot (§7).
type Shipper struct {
	waiting  []raft.SnapshotSend // one a peer
	underWay []raft.NodeID       // these hold the slots; oldest first
	failed   map[raft.NodeID]failure

	members   *members.Configuration // gives each peer its priority (priority.go)
	preempted []raft.NodeID          // their transfers have given way, and have not ended yet
	needSpace []raft.NodeID          // see ReclaimSpace; only peers that are catching up

	catchingUp []raft.NodeID
	pinned     []pin // between two attempts; only of peers that are catching up
}

// pin is the snapshot that a transfer began with. It stays open, and so readable, although newer
// snapshots replace it: the next attempt sends only the bytes that the peer lacks.
type pin struct {
	to   raft.NodeID
	file *storage.Outgoing
}

// Pin keeps the snapshot of an attempt that has ended for the next one. If it returns false, the
// caller must close the file.
func (s *Shipper) Pin(to raft.NodeID, file *storage.Outgoing) bool {
	if !slices.Contains(s.catchingUp, to) || s.mustLeaveSpace(to) {
		return false
	}
	s.pinned = append(s.pinned, pin{to, file})
	return true
}

// Resume hands the snapshot that is pinned for a peer to the caller; nil: there is none. If the log
// no longer continues from it, it is returned as outdated instead, and the caller must close it.
func (s *Shipper) Resume(x raft.SnapshotSend) (file, outdated *storage.Outgoing) {
	at := slices.IndexFunc(s.pinned, func(p pin) bool { return p.to == x.To })
	if at < 0 {
		return nil, nil
	}
	file = s.pinned[at].file
	s.pinned = slices.Delete(s.pinned, at, at+1)
	if file.Meta.LastIncludedIndex < x.AtLeast {
		return nil, file
	}
	return file, nil
}

// SetCatchingUp takes Effects.CatchingUp. It returns the snapshots that were pinned for other
// peers, which the caller must close.
func (s *Shipper) SetCatchingUp(peers []raft.NodeID) (unpinned []*storage.Outgoing) {
	s.catchingUp = peers
	isDone := func(peer raft.NodeID) bool { return !slices.Contains(peers, peer) }
	s.needSpace = slices.DeleteFunc(s.needSpace, isDone)
	return s.unpin(isDone)
}

// unpin removes and returns the snapshots that are pinned for the selected peers.
func (s *Shipper) unpin(selected func(raft.NodeID) bool) (unpinned []*storage.Outgoing) {
	s.pinned = slices.DeleteFunc(s.pinned, func(p pin) bool {
		if !selected(p.to) {
			return false
		}
		unpinned = append(unpinned, p.file)
		return true
	})
	return unpinned
}

// failure is how often shipments to a peer have failed in a row, and when the next one may begin.
type failure struct {
	times int
	until uint64
}

// Push queues the transfers of Effects.Ship. A newer transfer to a peer replaces the older one:
// Push returns the peers whose transfers the caller must cancel.
func (s *Shipper) Push(fx *Effects) (replaced []raft.NodeID) {
	for _, send := range fx.Ship {
		s.members = fx.Members
		s.waiting = append(slices.DeleteFunc(s.waiting, isTo(send.To)), send)
		if slices.Contains(s.underWay, send.To) {
			replaced = append(replaced, send.To)
		}
	}
	return replaced
}

func isTo(peer raft.NodeID) func(raft.SnapshotSend) bool {
	return func(x raft.SnapshotSend) bool { return x.To == peer }
}

// isSending reports whether a transfer to a peer has begun and not ended.
func (s *Shipper) isSending(peer raft.NodeID) bool {
	return slices.Contains(s.underWay, peer) || slices.Contains(s.preempted, peer)
}

// Next returns a transfer that begins now. It is false if none is due, or no slot is free. Call
// Preempt first.
func (s *Shipper) Next(now uint64) (raft.SnapshotSend, bool) {
	due := s.due(now)
	if len(due) == 0 || len(s.underWay) == shipsMax {
		return raft.SnapshotSend{}, false
	}
	x := due[0]
	s.waiting = slices.DeleteFunc(s.waiting, isTo(x.To))
	s.underWay = append(s.underWay, x.To)
	return x, true
}

// Ended is what follows from the end of a shipment.
type Ended struct {
	Tell     bool   // the loop waits for it, and for no newer one
	PauseMs  uint64 // until the peer may get another one
	Failures int    // in a row
	GaveWay  bool   // Preempt has canceled it, which is not a failure
}

// End says how the shipment to a peer ended: the peer has it, or its disk is full, or neither.
func (s *Shipper) End(now uint64, to raft.NodeID, ok, full bool) Ended {
	preempted := slices.Contains(s.preempted, to)
	s.underWay = withoutPeer(s.underWay, to)
	s.preempted = withoutPeer(s.preempted, to)
	s.needSpace = withoutPeer(s.needSpace, to)
	e := Ended{Tell: !slices.ContainsFunc(s.waiting, isTo(to))}
	if ok {
		delete(s.failed, to)
		return e
	}
	if preempted { // the engine requests the transfer again after the peer's next message
		e.GaveWay = true
		return e
	}
	e.Failures = s.failed[to].times + 1
	if now > s.failed[to].until+2*shipPauseMax { // a transfer that ran for long is resumed soon
		e.Failures = 1
	}
	e.PauseMs = min(uint64(shipPauseMin)<<min(e.Failures-1, 10), shipPauseMax)
	if full {
		e.PauseMs = min(e.PauseMs, shipPauseFull)
	}
	if s.failed == nil {
		s.failed = make(map[raft.NodeID]failure)
	}
	s.failed[to] = failure{e.Failures, now + e.PauseMs}
	return e
}
