package raft

// Log compaction (§7). A node drops old entries after it has taken a snapshot, and a follower that
// needs them gets the snapshot (Figure 13). The host writes and sends the files (steps 2 to 4 of
// Figure 13). This package decides when.

// Compact reports to the node that the host has a durable snapshot of the state machine at meta.
// The node discards the log before it, except for TrailingBytes and the entries that Retain
// protects. A snapshot older than the last one is ignored. The host may then delete the entries up
// to meta from its disk. Compact panics if meta does not describe an entry that Ready.Apply has
// returned, or if it has members other than those as of that entry.
func (r *Raft) Compact(meta SnapshotMeta) {
	at := meta.LastIncludedIndex
	if at <= r.snapshot.LastIncludedIndex {
		return
	}
	assert(at <= r.lastApplied, "a snapshot of what was never handed out")
	r.assert(r.log.matches(Position{at, meta.LastIncludedTerm}), "a snapshot of another history")
	own := r.configAt(at)
	r.assert(len(meta.Members.Voters) == 0 || meta.Members.sorted().Equal(own),
		"a snapshot of another configuration")
	meta.Members = own
	r.snapshot = meta
	r.forgetConfigs(at)
	retained := max(r.retainAfter, r.log.trailing(at, r.retainBytes)-1)
	r.log.compact(min(retained, r.log.trailing(at, r.config.TrailingBytes)-1))
	r.rule(Compaction, LogCompacted, 0, Position{at, meta.LastIncludedTerm}, r.log.base)
	r.check()
}

// Retain makes later calls of Compact keep the entries after an index, for a follower that is
// catching up. Of the entries that a snapshot includes, it keeps only the last maxBytes. Each call
// replaces the one before; with maxBytes 0 nothing is retained.
//
// Retain prevents an endless series of snapshot transfers: if the leader compacts its log while a
// snapshot travels, the follower lacks the entries after that snapshot, and needs another one. Pass
// the follower's Progress.Match until it has caught up. Safety does not depend on Retain.
func (r *Raft) Retain(after Index, maxBytes int) { r.retainAfter, r.retainBytes = after, maxBytes }

// shipTo asks the host to send a peer a snapshot that reaches the beginning of this log.
func (r *Raft) shipTo(p *progress) {
	p.becomeSnapshot()
	p.shipping = true
	r.rule(Compaction, NeedsSnapshot, p.id, Position{Index: p.nextIndex}, r.log.base)
	r.ship = append(r.ship, SnapshotSend{
		To: p.id, Term: r.currentTerm, AtLeast: r.log.base.Index,
	})
}

// Shipped reports the result of the snapshot transfer that a SnapshotSend requested. If ok is true,
// the snapshot that meta describes is complete and durable on the peer's disk. Otherwise the
// transfer is retried after the peer's next message. Shipped ignores a transfer that is no longer
// pending.
func (r *Raft) Shipped(to NodeID, meta SnapshotMeta, ok bool) {
	if l, leads := r.role.(*leader); leads {
		p := l.peer(to)
		if p != nil && p.state == ProgressSnapshot && p.shipping {
			p.shipping = false
			if ok && meta.LastIncludedIndex >= r.log.base.Index {
				p.shipped = meta
				r.send(to, r.currentTerm, InstallSnapshot{Meta: meta})
			}
		}
	}
	r.check()
}

// installsMax is how often a peer is asked to install the snapshot that it was sent. If it answers
// heartbeats but never installs it, it has lost the snapshot again, and gets another one.
const installsMax = 20

// retryShip repeats the next step for a peer that is alive and still needs a snapshot.
func (r *Raft) retryShip(p *progress) {
	arrived := p.shipped.LastIncludedIndex > 0 && p.shipped.LastIncludedIndex >= r.log.base.Index
	switch {
	case p.shipping:
	case arrived && p.installs < installsMax:
		p.installs++
		r.send(p.id, r.currentTerm, InstallSnapshot{Meta: p.shipped})
	default:
		r.shipTo(p)
	}
}

// onInstallSnapshot is the receiver's side of InstallSnapshot (Figure 13). The snapshot is already
// on this node's disk. DIFFERS(10): Figure 13's message carries the bytes, in pieces, and each is
// acknowledged.
func (r *Raft) onInstallSnapshot(_ *follower, m Message, s InstallSnapshot) {
	at := Position{s.Meta.LastIncludedIndex, s.Meta.LastIncludedTerm}
	switch {
	case at.Index <= r.commitIndex:
		// An old one, or a repeated message: this node has committed all of it, and never goes back.
		r.rule(IS5, OldSnapshot, m.From, at, Position{Index: r.commitIndex})
	case r.log.matches(at):
		// Fig13/6: an entry with the snapshot's index and term: retain what follows it, and reply.
		// DIFFERS(6): retain the entries before it as well, and apply them: they are committed.
		r.rule(IS6, LogRetained, m.From, at, r.log.last())
		r.commitTo(at.Index)
	default:
		r.install(m.From, s.Meta)
	}
	r.sendDurable(m.From, at.Index, SnapshotReply{MatchIndex: at.Index})
}

// install replaces the log by the snapshot. Nothing is acknowledged or applied until the Append
// that says so is durable.
func (r *Raft) install(from NodeID, meta SnapshotMeta) {
	at := Position{meta.LastIncludedIndex, meta.LastIncludedTerm}
	meta.Members = meta.Members.sorted()
	// Fig13/7: discard the entire log. Only its committed entries still count as durable, because the
	// snapshot includes them.
	r.rule(IS7, LogDiscarded, from, at, r.log.last())
	r.disk.clamp(r.commitIndex)
	r.log.reset(at)
	r.disk.unwritten = at.Index + 1
	// Fig13/5: save the snapshot, discard any with a smaller index.
	r.rule(IS5, SnapshotSaved, from, at, Position{})
	r.disk.received, r.disk.restoring = &meta, at.Index
	// Fig13/8: load the snapshot's cluster configuration; the host resets the machine.
	r.rule(IS8, ConfigLoaded, from, at, Position{})
	r.snapshot = meta
	r.configs = append(r.configs[:0], configAt{at.Index, meta.Members})
	r.commitIndex, r.lastApplied = at.Index, at.Index
}

// onSnapshotReply continues with the entries after the snapshot.
func (r *Raft) onSnapshotReply(l *leader, p *progress, s SnapshotReply) {
	r.onAppendReply(l, p, AppendReply{Success: true, MatchIndex: s.MatchIndex})
}
