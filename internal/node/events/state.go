package events

import "github.com/drystone-store/drystone/raft"

// State is a node that runs, as a picture shows it.
type State struct {
	Up       bool            `json:"up"`
	Paused   bool            `json:"paused"` // its process is there, and does nothing
	Role     string          `json:"role"`   // follower pre_candidate candidate leader learner
	Term     uint64          `json:"term"`
	Vote     uint64          `json:"vote"`   // in this term; 0: nobody
	Leader   uint64          `json:"leader"` // 0: not known
	Commit   uint64          `json:"commit"`
	Applied  uint64          `json:"applied"`
	Durable  uint64          `json:"durable"`
	First    uint64          `json:"first"` // index of the log
	Last     uint64          `json:"last"`
	Snapshot uint64          `json:"snapshot"`
	Members  Members         `json:"members"`
	Log      []Entry         `json:"log"`   // its end
	Peers    []Peer          `json:"peers"` // what a leader knows of them
	Votes    map[uint64]bool `json:"votes"` // what a candidate was answered
	Timer    Timer           `json:"timer"`
	Answered uint64          `json:"answered"` // requests of clients, since it started
	Health   string          `json:"health"`
	Reason   string          `json:"reason"` // a sentence

	// Unavailable has the voters that answer this leader, but would not help a write.
	Unavailable []uint64 `json:"unavailable,omitempty"`
	Stack       *Stack   `json:"stack,omitempty"`
}

// Members are who takes part. While they change, Next are the new voters.
type Members struct {
	Voters   []raft.NodeID `json:"voters"`
	Next     []raft.NodeID `json:"next"`
	Learners []raft.NodeID `json:"learners"`
}

// Entry is one of the log.
type Entry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Kind  string `json:"kind"` // command noop config
	Text  string `json:"text"` // what it does; "": not known
}

// Peer is another node as a leader knows it.
type Peer struct {
	ID      uint64 `json:"id"`
	Match   uint64 `json:"match"`
	Next    uint64 `json:"next"`
	State   string `json:"state"` // probe replicate snapshot
	QuietMs uint64 `json:"quiet_ms"`
}

// Timer says when a node that hears no leader asks for votes. Both are 0 on a leader.
type Timer struct {
	WaitedMs  uint64 `json:"waited_ms"`
	TimeoutMs uint64 `json:"timeout_ms"`
}

// LogTold is how many entries a State has.
const LogTold = 24

// stateOf draws a node, with the end of its log. tick is in µs.
func stateOf(s *raft.Status, log []Entry, tick int64) State {
	ms := func(ticks int) uint64 { return uint64(int64(ticks) * tick / 1000) }
	d := State{
		Up: true, Role: s.Role.String(), Term: uint64(s.Hard.CurrentTerm),
		Vote: uint64(s.Hard.VotedFor), Leader: uint64(s.Leader), Commit: uint64(s.Commit),
		Applied: uint64(s.Applied), Durable: uint64(s.Durable), First: uint64(s.FirstIndex),
		Last: uint64(s.LastIndex), Snapshot: uint64(s.SnapshotIndex),
		Members: Members{list(s.Members.Voters), list(s.Members.Next), list(s.Members.Learners)},
		Log:     log, Peers: make([]Peer, len(s.Progress)),
		Votes: make(map[uint64]bool, len(s.Votes)),
		Timer: Timer{ms(s.WaitedTicks), ms(s.TimeoutTicks)},
	}
	if s.Role == raft.Follower && !s.Members.IsVoter(s.ID) {
		d.Role = "learner"
	}
	for i, p := range s.Progress {
		d.Peers[i] = Peer{uint64(p.ID), uint64(p.Match), uint64(p.Next), p.State.String(),
			ms(p.QuietTicks)}
	}
	for _, v := range s.Votes {
		d.Votes[uint64(v.From)] = v.Granted
	}
	return d
}

func list(ids []raft.NodeID) []raft.NodeID {
	if ids == nil {
		return []raft.NodeID{}
	}
	return ids
}

var entryKinds = map[raft.EntryKind]string{
	raft.EntryCommand: "command", raft.EntryNoop: "noop", raft.EntryConfig: "config",
}

// entriesOf puts entries into words, but for those that were told before.
func entriesOf(tail []raft.Entry, before []Entry, command func([]byte) string) []Entry {
	told := make([]Entry, len(tail))
	for i := range tail {
		e := &tail[i]
		if n := uint64(e.Index); len(before) > 0 && n >= before[0].Index {
			if n -= before[0].Index; n < uint64(len(before)) && before[n].Term == uint64(e.Term) {
				told[i] = before[n]
				continue
			}
		}
		told[i] = Entry{uint64(e.Index), uint64(e.Term), entryKinds[e.Kind], EntryText(e, command)}
	}
	return told
}

// Absence is all that is known of a node that tells no State. It is of the same kind.
type Absence struct {
	Up     bool   `json:"up"`
	Paused bool   `json:"paused"`
	Health string `json:"health"`
	Reason string `json:"reason"`
}

// Absent is what others tell of a node that tells nothing itself, as a JSON object. reason is a
// sentence.
func Absent(node uint64, up, paused bool, reason string) []byte {
	return Event{now(), node, Absence{Up: up, Paused: paused, Reason: reason}}.Append(nil)
}

// Unknown is like Absent, for a node that nobody has tried to reach. Its health is "unknown".
func Unknown(node uint64, reason string) []byte {
	return Event{now(), node, Absence{Health: "unknown", Reason: reason}}.Append(nil)
}
