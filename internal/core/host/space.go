package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// FullPauseMs is how long a node waits before it tries a full disk again.
const FullPauseMs = 200

// lookEveryMs is how often a node that writes looks how much of the disk is free. In that time the
// log fills only a small part of its reserve.
const lookEveryMs = 20

// shipmentForgottenMs is how long a received snapshot that found no room counts. Its sender tries
// again every few seconds, unless this node has caught up without it.
const shipmentForgottenMs = 10_000

// Use is what a node needs space on its disk for.
type Use uint8

const (
	ForLog      Use = 1 << iota
	ForSpare        // the next segment of the log
	ForSnapshot     // of this node's state
	ForShipment     // a snapshot that this node receives to catch up
)

// DiskSpace is what a node knows of the space on its disk. A full disk loses nothing: what found no
// room is tried again, and requests are refused while the log still has its reserve.
type DiskSpace struct {
	Reserve, Segment int64 // bytes that the log keeps for a full disk, and bytes of a segment

	// Headroom is how many bytes must stay free for a database on the same disk, or 0. The log has
	// its files preallocated, so the database would fail first, on all nodes at the same command.
	Headroom int64
	backlog  backlog // the entries that the database has yet to store
	crowded  bool    // too little is free for the database

	full      Use       // the uses that found no room the last time
	refusedAt uint64    // when a received snapshot last found none, in ms
	lookedAt  uint64    // when Learn was called last, in ms
	free      int64     // bytes on the disk, as of then
	left      api.Space // for requests
}

// Appended adds entries to the backlog.
func (s *DiskSpace) Appended(entries []raft.Entry) { s.backlog.add(entries, 0) }

// Applied removes the entries up to an index from the backlog.
func (s *DiskSpace) Applied(index raft.Index) { s.backlog.removeUpTo(index) }

// Crowded reports whether too little of the disk is free for the database.
func (s *DiskSpace) Crowded() bool { return s.crowded }

// databaseLeft returns for which requests the database has space. It assumes that a command takes
// up to twice its size there.
func (s *DiskSpace) databaseLeft() api.Space {
	spare := s.free - s.Headroom
	for _, m := range s.backlog {
		spare -= 2 * m.bytes
	}
	// The margin keeps a disk at the limit from changing its state with every write.
	if s.crowded = spare < 0 || s.crowded && spare < s.Headroom/4; s.crowded {
		return api.SpaceLow
	}
	return api.SpaceFor(spare / 2)
}

// IsNews says whether Learn has anything to learn: asking the disk after each write takes time.
func (s *DiskSpace) IsNews(now uint64, use Use, full bool) bool {
	return use == 0 || full || s.Full() || s.Headroom > 0 || now-s.lookedAt >= lookEveryMs
}

// Learn takes whether one use has found the disk full; 0: no use has tried. free is how many bytes
// the disk has free, and room how many the log can take without asking the disk for more.
func (s *DiskSpace) Learn(now uint64, use Use, full bool, free, room int64) {
	s.lookedAt, s.free = now, free
	s.full &^= use
	if full {
		s.full |= use
	}
	if full && use == ForShipment {
		s.refusedAt = now
	} else if now-s.refusedAt > shipmentForgottenMs {
		s.full &^= ForShipment
	}
	// Half of what is free counts, because snapshots take their part, and an entry may hold two
	// requests. A request in the log that finds no room would hold up everything behind it, votes too.
	s.left = max(s.logLeft(room), api.SpaceFor(max(free/2, s.Reserve)))
	if s.Headroom > 0 {
		s.left = max(s.left, s.databaseLeft())
	}
}

// logLeft is how much space the log has. As long as there can be a next segment, it is enough.
func (s *DiskSpace) logLeft(room int64) api.Space {
	switch {
	case s.full&(ForLog|ForShipment) != 0:
		return api.SpaceNone
	case s.full&ForSpare == 0 || room >= s.Reserve+s.Segment/8:
		return api.SpaceEnough
	case room < s.Reserve/2:
		return api.SpaceNone
	}
	return api.SpaceLow
}

// Full says whether some use has found no room. It is tried again after FullPauseMs.
func (s *DiskSpace) Full() bool { return s.full != 0 }

// Left says for which requests there is space.
func (s *DiskSpace) Left() api.Space { return s.left }
