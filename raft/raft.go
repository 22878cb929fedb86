package raft

import (
	"errors"
	"fmt"
	"math/rand/v2"
)

// Config configures a Raft. Times are in ticks, and sizes in bytes of entries. Zero selects the
// default in parentheses. Trace, if not nil, receives every Event.
//
// Leave Admitted at zero. It serves hosts that tell the disks of one NodeID apart in each message,
// and does not by itself make the reuse of an ID safe.
type Config struct {
	ID             NodeID
	Seed           uint64 // the only source of randomness: election jitter
	HeartbeatTicks int    // the leader's heartbeat interval (5)
	ElectionTicks  int    // election timeouts are drawn from [ElectionTicks, 2·ElectionTicks) (30)
	DiskTicks      int    // a leader steps down if a write is pending for longer; 0: never
	MaxAppendBytes int    // in one AppendEntries; one entry may exceed it alone (1 MiB)
	MaxInflight    int    // unacknowledged AppendEntries for each follower (64)
	InflightBytes  int    // entry bytes in those messages; one message may exceed it alone (8 MiB)
	Admitted       Index  // index of the configuration that added this data directory; 0: the first
	TrailingBytes  int    // log kept before a snapshot, for followers that are slightly behind
	MaxApplyBytes  int    // handed out in Ready.Apply and not yet reported Applied (16 MiB)
	Trace          func(Event)
}

// WithDefaults returns c with each zero setting replaced by its default.
func (c Config) WithDefaults() Config {
	set := func(v *int, byDefault int) {
		if *v <= 0 {
			*v = byDefault
		}
	}
	set(&c.HeartbeatTicks, 5)
	set(&c.ElectionTicks, 30)
	set(&c.MaxAppendBytes, 1<<20)
	set(&c.MaxInflight, 64)
	set(&c.InflightBytes, 8<<20)
	set(&c.MaxApplyBytes, 16<<20)
	assert(c.ID != 0, "a node's ID is not zero")
	assert(c.HeartbeatTicks < c.ElectionTicks, "heartbeats must come within the election timeout")
	return c
}

// Restored is the persistent state that a node reads from its disk at startup. Entries may overlap
// the snapshot, and must leave no gap after it. On the first nodes of a new cluster, Snapshot has
// index zero and the first configuration, whose lists may be in any order. A node that joins later
// begins with the zero value. The package comment says which snapshot a restart may use.
type Restored struct {
	Hard     HardState
	Snapshot SnapshotMeta
	Entries  []Entry
	Commit   Index // the newest Append.Commit on the disk; entries after it may be committed too
}

// Raft is the consensus state of one node. It changes only when its methods are called. It is not
// safe for concurrent use.
type Raft struct {
	config Config
	id     NodeID
	jitter rand.PCG

	// Figure 2: persistent state on all servers. The field disk says which part is durable.
	currentTerm Term
	votedFor    NodeID // in currentTerm; 0: nobody
	log         log

	// Figure 2: volatile state on all servers.
	commitIndex Index
	lastApplied Index // handed out in Ready.Apply, or covered by the snapshot restored

	role       role
	termLeader NodeID // the leader of currentTerm, even after it stepped down; 0: not known
	now        uint64 // ticks since the start
	quiet      int    // ticks since a leader was heard
	yielded    bool   // has let another node stand first since a leader was heard
	stood      int    // candidacies since a leader was heard

	snapshot SnapshotMeta // the last one taken or received
	configs  []configAt   // the snapshot's and every later one in the log; the last is in force

	retainAfter Index // see Retain
	retainBytes int
	deferCommit bool // see DeferCommit

	disk     disk
	applying applying

	// What the next Ready returns.
	out   []Message
	after []Message
	reads []ReadGrant
	ship  []SnapshotSend

	previous previous // for checkDelta
}

// neverHeard is quiet of a node that has not heard a leader since it started.
const neverHeard = 1 << 30

// New returns a node with the state from its disk. It starts as a follower. New panics if c.ID is
// zero, if HeartbeatTicks is not below ElectionTicks, or if the log in d contradicts its
// snapshot.
func New(c Config, d Restored) *Raft {
	r := &Raft{config: c.WithDefaults(), id: c.ID, quiet: neverHeard}
	// The ID is part of the seed. Otherwise nodes with equal seeds would all stand at the same time.
	r.jitter.Seed(c.Seed, uint64(c.ID)*0x9e3779b97f4a7c15)
	r.currentTerm, r.votedFor = d.Hard.CurrentTerm, d.Hard.VotedFor
	r.restore(d)
	last := r.log.lastIndex()
	assert(r.log.last().Term <= r.currentTerm, "an entry is of a term this node never knew")
	r.disk = disk{hard: r.hard(), handed: r.hard(), durable: last, unwritten: last + 1}
	r.standSoon(r.becomeFollower(r.currentTerm))
	r.check()
	return r
}

// restore builds the log and the configurations from what the disk has.
func (r *Raft) restore(d Restored) {
	d.Snapshot.Members = d.Snapshot.Members.sorted()
	r.snapshot = d.Snapshot
	at := Position{d.Snapshot.LastIncludedIndex, d.Snapshot.LastIncludedTerm}
	r.configs = []configAt{{at.Index, d.Snapshot.Members}}
	r.log.reset(at)
	if n := len(d.Entries); n > 0 && d.Entries[n-1].Index > at.Index {
		first := &d.Entries[0]
		assert(first.Index <= at.Index+1, "the log begins after the snapshot's end")
		if first.Index <= at.Index {
			// The term of the entry before the first one is not known, so the first one becomes the base.
			r.log.reset(first.position())
			d.Entries = d.Entries[1:]
		}
		for i := range d.Entries {
			r.log.append(d.Entries[i])
			r.noteConfig(&d.Entries[i])
		}
		assert(r.log.matches(at), "the log disagrees with the snapshot")
	}
	// DIFFERS(12): the node continues with the commit index that it noted.
	r.commitIndex, r.lastApplied = min(max(at.Index, d.Commit), r.log.lastIndex()), at.Index
	r.applying.applied = at.Index
}

// Tick advances the node's logical clock by one tick, which drives heartbeats and election
// timeouts. The host calls it at a fixed interval of its choice, such as 10 ms.
func (r *Raft) Tick() {
	r.now++
	switch role := r.role.(type) {
	case *follower:
		r.quiet++
		r.tickFollower(role)
	case *preCandidate:
		r.quiet++
		r.tickPreCandidate(role)
	case *candidate:
		r.quiet++
		r.tickCandidate(role)
	case *leader:
		r.tickLeader(role)
	}
	r.check()
}

// Propose appends one command to a leader's log (Fig2/L.2). The caller must not change data any
// more. If the entry is committed, Ready.Apply returns it on every node. It may be lost if
// leadership moves. Errors: NotLeaderError, ErrTransferring.
//
// Directly after the call, Status has the entry's index in LastIndex, and its term in LastTerm. The
// command was committed if Ready.Apply returns an entry with that index and term. If the entry at
// that index has another term, the command was lost.
func (r *Raft) Propose(data []byte) error {
	l, err := r.leading()
	if err != nil {
		return err
	}
	if l.transfer.to != 0 || !r.members().IsVoter(r.id) {
		// thesis §3.10: with new entries the target might never catch up. Nor might the successor of
		// a leader that is being removed, and the group would then wait for an election timeout.
		return ErrTransferring
	}
	r.appendOwn(l, EntryCommand, data)
	r.check()
	return nil
}

// appendOwn adds an entry of the current term to a leader's log. Ready sends it on.
func (r *Raft) appendOwn(l *leader, kind EntryKind, data []byte) {
	assert(r.role == role(l), "only the leader in office appends")
	// The term is read here, after the check that this node still leads, and never passed in.
	e := Entry{Index: r.log.lastIndex() + 1, Term: r.currentTerm, Kind: kind, Data: data}
	r.log.append(e)
	r.rule(L2, Appended, 0, e.position(), Position{})
	if kind == EntryConfig {
		r.noteConfig(&r.log.entries[len(r.log.entries)-1])
		r.syncProgress(l, e.Index)
		r.advanceCommit(l) // the quorum is another one now
	}
}

// leading returns the leader's state, or an error that names the leader.
func (r *Raft) leading() (*leader, error) {
	if l, ok := r.role.(*leader); ok {
		return l, nil
	}
	return nil, NotLeaderError{r.leader()}
}

// leader returns the leader as far as this node knows; 0: not known.
func (r *Raft) leader() NodeID {
	switch role := r.role.(type) {
	case *follower:
		return role.leader
	case *leader:
		return r.id
	}
	return 0
}

// Unreachable reports to the node that its connection to a peer broke. A crashed leader is then
// replaced without waiting for an election timeout. A false report is never unsafe.
func (r *Raft) Unreachable(id NodeID) {
	switch role := r.role.(type) {
	case *follower:
		if role.leader == id && id != 0 {
			r.forgetLeader(role)
		}
	case *leader:
		if p := role.peer(id); p != nil && p.state == ProgressReplicate {
			// Messages on that connection are lost: send again what is not acknowledged.
			p.becomeProbe(p.matchIndex + 1)
			r.rule(ConnectionLost, PipelineRestarts, id, Position{Index: p.nextIndex}, Position{})
		}
	}
	r.check()
}

// Status describes a Raft at one moment.
type Status struct {
	ID            NodeID
	Role          Role
	Leader        NodeID // 0: not known
	Hard          HardState
	Commit        Index
	Applied       Index // reported by Applied
	Durable       Index
	FirstIndex    Index // of the entries in memory
	LastIndex     Index
	LastTerm      Term // of the entry at LastIndex
	SnapshotIndex Index
	Members       Members // the current configuration
	MembersIndex  Index   // index of that configuration's entry, or of its snapshot
	CommittedTerm bool    // whether an entry of the current term is committed
	QuietTicks    int     // ticks since a leader's last message (2^30 or more: never); 0 on a leader
	Progress      []Progress

	// The election timer of a non-leader: it times out when WaitedTicks reaches TimeoutTicks.
	WaitedTicks, TimeoutTicks int
	Votes                     []Vote // on a candidate or pre-candidate: the responses so far
}

// Vote is one voter's response to a candidate.
type Vote struct {
	From    NodeID
	Granted bool
}

// Progress is the leader's replication state for one peer: matchIndex and nextIndex of Figure 2.
type Progress struct {
	ID         NodeID
	Match      Index
	Next       Index
	State      ProgressState
	QuietTicks int // ticks since the last message from the peer
}

// Status returns the state of this node. It allocates. Callers must not change the lists in it.
func (r *Raft) Status() Status {
	s := Status{
		ID: r.id, Role: r.role.kind(), Leader: r.leader(), Hard: r.hard(),
		Commit: r.commitIndex, Applied: r.applying.applied, Durable: r.disk.durable,
		FirstIndex: r.log.firstIndex(), LastIndex: r.log.lastIndex(), LastTerm: r.log.last().Term,
		SnapshotIndex: r.snapshot.LastIncludedIndex, Members: r.members(), QuietTicks: r.quiet,
		MembersIndex: r.configs[len(r.configs)-1].index,
	}
	if t, ok := r.log.term(r.commitIndex); ok {
		s.CommittedTerm = t == r.currentTerm && r.commitIndex > 0
	}
	if l, ok := r.role.(*leader); ok {
		s.QuietTicks = 0
		s.Progress = make([]Progress, len(l.progress))
		for i := range l.progress {
			p := &l.progress[i]
			s.Progress[i] = Progress{p.id, p.matchIndex, p.nextIndex, p.state, p.quiet}
		}
	}
	switch role := r.role.(type) {
	case *follower:
		s.WaitedTicks, s.TimeoutTicks = role.elapsed, role.timeout
	case *preCandidate:
		s.WaitedTicks, s.TimeoutTicks = role.elapsed, r.config.HeartbeatTicks
		s.Votes = role.votes.list()
	case *candidate:
		s.WaitedTicks, s.TimeoutTicks = role.elapsed, role.timeout
		s.Votes = role.votes.list()
	}
	return s
}

// Tail returns up to most entries from the end of the in-memory log. The caller must not modify
// them.
func (r *Raft) Tail(most int) []Entry {
	return r.log.entries[max(0, len(r.log.entries)-most):]
}

// NotLeaderError is returned by methods that need a leader. Leader is 0 if none is known.
type NotLeaderError struct{ Leader NodeID }

func (e NotLeaderError) Error() string {
	if e.Leader == 0 {
		return "not leader (no leader is known)"
	}
	return fmt.Sprintf("not leader (leader is n%d)", e.Leader)
}

// Transient errors: a retry of the same call can succeed.
var (
	// ErrTransferring means that the leader is handing over: a leadership transfer is in progress, or
	// the leader has appended a configuration in which it is not a voter. Retry at the next leader.
	ErrTransferring = errors.New("leadership transfer in progress")
	// ErrTermNotCommitted means that the leader has not yet committed an entry of its term.
	ErrTermNotCommitted = errors.New("the leader has not yet committed an entry of its term")
	// ErrChangePending means that the previous membership change is not complete.
	ErrChangePending = errors.New("another membership change is in progress")
)

// Permanent errors: a retry of the same call fails again.
var (
	// ErrNotVoter means that the target of a leadership transfer is not another voter.
	ErrNotVoter = errors.New("not another voter of this cluster")
	// ErrBadMembers means that a configuration has no voter, has an unsorted list, has a zero or
	// repeated ID, names a node as both voter and learner, has a Directory above MaxDirectoryBytes,
	// or is already joint.
	ErrBadMembers = errors.New("invalid membership")
)
