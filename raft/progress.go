package raft

// ProgressState is how a leader sends entries to a peer.
type ProgressState uint8

// The ways to send entries to a peer.
const (
	// ProgressProbe searches for the last matching entry, with one AppendEntries at a time.
	ProgressProbe ProgressState = iota
	// ProgressReplicate pipelines entries without waiting for replies, because the logs match
	// (thesis §10.2.1).
	ProgressReplicate
	// ProgressSnapshot sends a snapshot, because the entries that the peer needs were compacted (§7).
	ProgressSnapshot
)

// progress is what a leader knows of one peer.
type progress struct {
	id         NodeID
	nextIndex  Index // the next entry to send it
	matchIndex Index // its disk is known to have the leader's log up to here
	state      ProgressState
	quiet      int   // ticks since anything was heard of it
	told       Index // the highest commit index that it was told
	restarts   int   // of the pipeline since matchIndex last advanced, up to maxRestarts

	asked    bool     // probe: an AppendEntries is under way, or waits for the backoff
	backoff  int      // probe: the HeartbeatReplies to skip before the next AppendEntries
	inflight inflight // replicate: the AppendEntries under way
	matched  Index    // replicate: matchIndex at the last HeartbeatReply

	shipping bool         // snapshot: the host is sending it
	shipped  SnapshotMeta // snapshot: is on its disk; it has not answered InstallSnapshot yet
	installs int          // snapshot: how often InstallSnapshot was repeated
}

// inflight has the AppendEntries that a peer has not answered yet. Their number and size are
// limited, because everything that is sent later waits until the peer has received them and written
// them to disk.
type inflight struct {
	messages []sent // ascending
	bytes    int    // of all their entries
}

type sent struct {
	last  Index // of its entries
	bytes int
}

func (f *inflight) add(last Index, bytes int) {
	f.messages = append(f.messages, sent{last, bytes})
	f.bytes += bytes
}

// upTo removes the messages that an acknowledgement of i answers.
func (f *inflight) upTo(i Index) {
	n := 0
	for n < len(f.messages) && f.messages[n].last <= i {
		f.bytes -= f.messages[n].bytes
		n++
	}
	f.messages = f.messages[:copy(f.messages, f.messages[n:])]
}

func (f *inflight) clear() { f.messages, f.bytes = f.messages[:0], 0 }

func (p *progress) becomeProbe(next Index) {
	assert(next > p.matchIndex, "sends what is known to be there")
	p.state, p.nextIndex = ProgressProbe, next
	p.asked = false
	p.backoff = 0
	p.inflight.clear()
}

// One restart of the pipeline is the normal price of a lost message. If more follow without any
// progress, the peer drops the entries, or they are still on their way, and copies only add load.
const (
	stalledRestarts = 2 // from so many on, only one AppendEntries is in flight
	maxRestarts     = 6 // bounds the backoff
)

// restart continues after the last acknowledged entry, because the peer lacks one that was sent.
// The third restart in a row skips one HeartbeatReply before it probes, and later ones 2, 4 and 8.
// With a heartbeat every 50 ms, a stalled peer then gets one message with entries in 500 ms.
func (p *progress) restart() {
	p.becomeProbe(p.matchIndex + 1)
	p.restarts = min(p.restarts+1, maxRestarts)
	if p.restarts > stalledRestarts {
		p.asked = true
		p.backoff = 1 << (p.restarts - stalledRestarts - 1)
	}
}

func (p *progress) becomeReplicate() {
	p.state, p.nextIndex = ProgressReplicate, p.matchIndex+1
	p.inflight.clear()
	p.matched = p.matchIndex
	p.shipping, p.shipped = false, SnapshotMeta{}
}

func (p *progress) becomeSnapshot() {
	p.state = ProgressSnapshot
	p.inflight.clear()
	p.shipping, p.shipped, p.installs = false, SnapshotMeta{}, 0
}

// advanceMatch takes an acknowledgement, and reports whether it was news. A late one never moves
// matchIndex back.
func (p *progress) advanceMatch(i Index) bool {
	if i <= p.matchIndex {
		return false
	}
	p.matchIndex = i
	p.restarts = 0
	p.nextIndex = max(p.nextIndex, i+1)
	p.inflight.upTo(i)
	return true
}

// peer finds the progress of a member; nil if it is none.
func (l *leader) peer(id NodeID) *progress {
	for i := range l.progress {
		if l.progress[i].id == id {
			return &l.progress[i]
		}
	}
	return nil
}

// leadingPeer finds the progress of a peer that replies to this leader, and notes that it is alive.
func (r *Raft) leadingPeer(id NodeID) (*leader, *progress) {
	l, ok := r.role.(*leader)
	if !ok {
		return nil, nil
	}
	p := l.peer(id)
	if p != nil {
		p.quiet = 0
	}
	return l, p
}

// syncProgress adds a progress for each new member, and removes those of nodes that are no members.
func (r *Raft) syncProgress(l *leader, next Index) {
	ids := r.members().All()
	all := make([]progress, 0, len(ids))
	for _, id := range ids {
		if id == r.id {
			continue
		}
		if p := l.peer(id); p != nil {
			all = append(all, *p)
			continue
		}
		// Fig2, State: nextIndex begins at the leader's last log index + 1. For a new member that is the
		// configuration that adds it. If it began after that, a new member of an idle cluster would
		// never be sent anything.
		all = append(all, progress{id: id, nextIndex: next})
	}
	l.progress = all
}
