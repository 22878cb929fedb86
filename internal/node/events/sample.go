package events

import (
	"cmp"
	"math/bits"

	"github.com/drystone-store/drystone/raft"
)

// A busy node does more than anybody can watch. It leaves out entries, not messages: what is told
// of one index is told whole, by every node, from the leader's append to the last acknowledgement.
// So a message that is told to have left is mostly told to have arrived.

// meter decides what is told of one kind of event.
type meter struct {
	seen uint32 // since the level was set
	most uint32 // to be told until then
	hide uint8  // of 2^hide indexes, one is told
}

// takes says whether an event about an index is told.
func (m *meter) takes(index uint64) bool {
	m.seen++
	if m.hide == 0 {
		return m.seen <= 4*m.most
	}
	// Multiplied by this, numbers that follow each other are spread evenly (Knuth's hashing).
	return uint32(index)*2654435769>>(32-m.hide) == 0
}

// set adapts the meter to how many events there were. Two nodes may count the messages between them
// a little apart. Then one of them tells a part of what the other does.
func (m *meter) set(most uint32) {
	m.hide = uint8(min(24, bits.Len32(m.seen/most)))
	if m.hide > 1 { // there is much to do, and the time to tell of it is taken from that
		m.hide += 2
	}
	m.seen, m.most = 0, most
}

// unsampled is an index that only a meter which hides nothing lets pass.
const unsampled = 1

// rare says whether a message is always told: those of elections and snapshots, and refusals. index
// is what any other one is about.
func rare(m *raft.Message) (index uint64, always bool) {
	switch b := m.Body.(type) {
	case raft.AppendEntries:
		return uint64(b.PrevLogIndex) + uint64(len(b.Entries)), false
	case raft.AppendReply:
		return uint64(b.MatchIndex), !b.Success
	case raft.Heartbeat:
		return cmp.Or(b.Read, uint64(b.Commit)), false // it asks who follows, or tells what is committed
	case raft.HeartbeatReply:
		return cmp.Or(b.Read, unsampled), false
	}
	return 0, true
}

// daily are the decisions that follow from every entry or read. All others are always told.
var daily = [256]bool{
	raft.Appended: true, raft.LeaderCommitted: true, raft.OnMajority: true, raft.WriteDone: true,
	raft.HandedToMachine: true, raft.RoundBegins: true, raft.StillLeader: true,
}
