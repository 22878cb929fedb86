package raft

// Log replication (§5.3): both ends of AppendEntries and of Heartbeat.

func (r *Raft) tickLeader(l *leader) {
	for i := range l.progress {
		l.progress[i].quiet++
	}
	if r.stalled() {
		// DIFFERS(4): a leader whose disk hangs can commit little and serve nobody, yet its heartbeats
		// would keep everybody from electing one who can.
		r.rule(LeaderDisk, DiskHangs, 0, Position{Index: r.disk.durable}, r.log.last())
		r.stepDown()
		return
	}
	if !r.members().quorum(func(id NodeID) bool { return r.heard(l, id) }) {
		// thesis §6.2: a leader cut off from a majority gives up, so that its clients look elsewhere
		// and those who still hear it are free to vote.
		r.rule(CheckQuorum, QuorumSilent, 0, Position{}, Position{})
		r.stepDown()
		return
	}
	r.tickTransfer(l)
	l.elapsed++
	if l.elapsed >= r.config.HeartbeatTicks {
		// Fig2/L.1: heartbeats during idle periods. They never wait for disk or machine.
		l.elapsed = 0
		for i := range l.progress {
			r.sendHeartbeat(l, &l.progress[i])
		}
	}
}

// heard reports whether the leader has heard a node within an election timeout.
func (r *Raft) heard(l *leader, id NodeID) bool {
	if id == r.id {
		return true
	}
	p := l.peer(id)
	return p != nil && p.quiet <= r.config.ElectionTicks
}

// stepDown gives up leadership, and stays in the term.
func (r *Raft) stepDown() {
	r.becomeFollower(r.currentTerm)
	r.quiet = r.config.ElectionTicks
}

// sendHeartbeat tells a peer that the leader is alive and what is committed of the entries that it
// is known to have, and asks it to confirm the newest reads (thesis §6.4). DIFFERS(1): Figure 2
// uses an empty AppendEntries, whose answer would have to wait for the disk.
func (r *Raft) sendHeartbeat(l *leader, p *progress) {
	commit := min(p.matchIndex, r.commitIndex)
	p.told = max(p.told, commit)
	term, _ := r.log.term(commit)
	r.send(p.id, r.currentTerm, Heartbeat{Commit: commit, Read: l.reads.newest(), CommitTerm: term})
}

// replicate sends the peers the entries that they lack (Fig2/L.3), as far as limits allow, and the
// commit index if no other message has it. It runs once for each Ready, so that many proposals make
// one message.
func (r *Raft) replicate(l *leader) {
	for i := range l.progress {
		p := &l.progress[i]
		for r.maySend(p) && r.sendAppend(p, r.appendBytes(p)) {
		}
		if p.told < min(p.matchIndex, r.commitIndex) && !r.deferCommit {
			r.sendHeartbeat(l, p)
		}
	}
}

// DeferCommit sets whether a leader waits for its next entry or heartbeat to tell the followers a
// new commit index. By default it sends a message for that at once. A host that expects another
// proposal soon can save those messages. Followers apply entries later by as much, so call
// DeferCommit(false), and then Ready, if the proposal does not come.
func (r *Raft) DeferCommit(on bool) { r.deferCommit = on }

func (r *Raft) maySend(p *progress) bool {
	if p.nextIndex > r.log.lastIndex() {
		return false
	}
	switch p.state {
	case ProgressProbe:
		return !p.asked
	case ProgressReplicate:
		if len(p.inflight.messages) == 0 {
			return true
		}
		if p.restarts >= stalledRestarts {
			return false
		}
		next, ok := r.log.at(p.nextIndex)
		return len(p.inflight.messages) < r.config.MaxInflight &&
			(!ok || p.inflight.bytes+next.bytes() <= r.config.InflightBytes)
	}
	return false
}

// appendBytes is how much the next AppendEntries to a peer may carry.
//
// A probe carries no entry of over twice the limit. The peer may refuse the probe, and otherwise
// may answer a repeated probe first, so the entry would travel again.
func (r *Raft) appendBytes(p *progress) int {
	if p.state == ProgressProbe {
		if next, ok := r.log.at(p.nextIndex); ok && len(next.Data) > 2*r.config.MaxAppendBytes {
			return 0
		}
	}
	return min(r.config.MaxAppendBytes, max(1, r.config.InflightBytes-p.inflight.bytes))
}

// sendAppend sends entries from nextIndex on, of at most maxBytes together. With 0 it sends none,
// to ask whether the logs agree. It returns false if the log does not have the entry before them
// any more: then the peer needs a snapshot (§7).
func (r *Raft) sendAppend(p *progress, maxBytes int) bool {
	prevLogIndex := p.nextIndex - 1
	prevLogTerm, ok := r.log.term(prevLogIndex)
	if !ok {
		r.shipTo(p)
		return false
	}
	var entries []Entry
	if maxBytes > 0 {
		entries = r.log.limited(p.nextIndex, maxBytes)
	}
	lastNew := prevLogIndex + Index(len(entries))
	p.told = max(p.told, min(r.commitIndex, lastNew))
	switch p.state {
	case ProgressProbe:
		p.asked = true
	case ProgressReplicate:
		if len(entries) > 0 {
			p.inflight.add(lastNew, weigh(entries))
			p.nextIndex = lastNew + 1
		}
	}
	r.send(p.id, r.currentTerm, AppendEntries{
		PrevLogIndex: prevLogIndex,
		PrevLogTerm:  prevLogTerm,
		Entries:      entries,
		LeaderCommit: r.commitIndex,
	})
	return true
}

// onAppendEntries is the receiver's side of AppendEntries (§5.3).
func (r *Raft) onAppendEntries(_ *follower, m Message, a AppendEntries) {
	prev, entries := Position{a.PrevLogIndex, a.PrevLogTerm}, a.Entries
	if !wellFormed(m.Term, prev, entries) {
		r.rule(Protocol, Malformed, m.From, prev, Position{})
		return
	}
	lastNew := prev.Index + Index(len(entries))

	// Entries up to the log's base are committed, so they are equal: compare only the rest.
	if base := r.log.base; prev.Index < base.Index {
		entries = entries[min(Index(len(entries)), base.Index-prev.Index):]
		prev = base
	}

	// Fig2/AE.2: no entry at prevLogIndex with prevLogTerm: refuse, and hint where to look.
	if !r.log.matches(prev) {
		hint := r.log.lastAtMost(prev.Index, prev.Term) // §5.3, last paragraph
		r.rule(AE2, NoSuchEntry, m.From, prev, hint)
		r.sendDurable(m.From, 0, AppendReply{
			PrevLogIndex: prev.Index, HintIndex: hint.Index, HintTerm: hint.Term,
		})
		return
	}

	r.merge(m.From, entries)

	// Fig2/AE.5: commitIndex = min(leaderCommit, index of last new entry). Entries after that may come
	// from an earlier leader: this message did not compare them.
	if commit := min(a.LeaderCommit, lastNew); commit > r.commitIndex {
		r.rule(AE5, LeaderCommitted, m.From, r.log.position(commit), Position{})
		r.commitTo(commit)
	}

	// Acknowledge the entries that this message covers, not the whole log, and only when they are
	// durable.
	r.sendDurable(m.From, lastNew, AppendReply{Success: true, MatchIndex: lastNew})
}

// wellFormed reports whether entries follow prev without a gap, in terms that never decrease and
// never pass the sender's.
func wellFormed(term Term, prev Position, entries []Entry) bool {
	for i := range entries {
		e := &entries[i]
		if e.Index != prev.Index+1 || e.Term < prev.Term {
			return false
		}
		prev = e.position()
	}
	return prev.Term <= term
}

// merge adds entries that follow an entry that both logs have. It deletes nothing that agrees: a
// late copy of a message must not delete entries that this node has acknowledged since.
func (r *Raft) merge(from NodeID, entries []Entry) {
	for i := range entries {
		e := &entries[i]
		mine, ok := r.log.term(e.Index)
		if ok && mine == e.Term {
			continue
		}
		if ok {
			// Fig2/AE.3: an existing entry conflicts: delete it and all that follow.
			r.rule(AE3, Conflicts, from, Position{e.Index, mine}, e.position())
			r.truncate(e.Index)
		}
		// Fig2/AE.4: append any new entries not already in the log.
		r.rule(AE4, Appended, 0, e.position(), entries[len(entries)-1].position())
		r.log.append(entries[i:]...)
		for j := range entries[i:] {
			r.noteConfig(&entries[i+j])
		}
		return
	}
}

// truncate deletes the entries from first on, and the configurations among them.
func (r *Raft) truncate(first Index) {
	r.assert(r.role.kind() != Leader, "a leader deletes from its log")
	r.assert(first > r.commitIndex, "deletes a committed entry")
	r.log.truncate(first)
	r.disk.clamp(first - 1)
	r.dropConfigs(first)
}

// onAppendReply moves a peer's matchIndex and nextIndex (Fig2/L.3).
func (r *Raft) onAppendReply(l *leader, p *progress, a AppendReply) {
	if !a.Success {
		r.onRefusal(p, a)
		return
	}
	if a.MatchIndex > r.log.lastIndex() {
		r.rule(L3, AckBeyondEnd, p.id, Position{Index: a.MatchIndex}, r.log.last())
		return
	}
	// Fig2/L.3: if successful, update nextIndex and matchIndex.
	if !p.advanceMatch(a.MatchIndex) && p.state == ProgressReplicate {
		return // late
	}
	switch {
	case p.state == ProgressProbe && p.matchIndex+1 >= p.nextIndex,
		p.state == ProgressSnapshot && p.matchIndex >= r.log.base.Index:
		r.rule(L3, LogsAgree, p.id, Position{Index: p.matchIndex}, Position{})
		p.becomeReplicate()
	}
	r.advanceCommit(l)
	if r.role == role(l) {
		r.continueTransfer(l, p)
	}
}

// onRefusal moves nextIndex back to where the logs may agree. A late refusal is recognised by its
// prevLogIndex and ignored, so that acknowledged entries are not sent again.
func (r *Raft) onRefusal(p *progress, a AppendReply) {
	refused := a.PrevLogIndex
	switch {
	case p.state == ProgressSnapshot || refused <= p.matchIndex ||
		p.state == ProgressProbe && refused != p.nextIndex-1 ||
		p.state == ProgressReplicate && refused >= p.nextIndex:
		r.rule(L3, LateRefusal, p.id, Position{Index: refused}, Position{Index: p.matchIndex})
		return
	case p.state == ProgressReplicate:
		p.restart() // an earlier message was lost or came too late
	default:
		// Fig2/L.3: decrement nextIndex and retry. With the hint, go back by a whole term at a time.
		agree := a.HintIndex
		if agree >= r.log.base.Index {
			agree = r.log.lastAtMost(agree, a.HintTerm).Index
		}
		p.becomeProbe(max(p.matchIndex+1, min(agree+1, refused)))
	}
	p.told = min(p.told, p.matchIndex) // the peer ignored the commit index of the refused message
	r.rule(L3, StepsBack, p.id, Position{Index: refused}, Position{Index: p.nextIndex})
}

// onHeartbeat answers a leader at once, and learns what is committed.
func (r *Raft) onHeartbeat(_ *follower, m Message, h Heartbeat) {
	if h.Commit > r.commitIndex {
		// The leader names only entries that this node has acknowledged. If the disk has lost them since,
		// they are missing, or there are older ones in their place.
		term, known := r.log.term(h.Commit)
		r.assert(known && (h.CommitTerm == 0 || h.CommitTerm == term),
			"the leader counts entries that this disk has lost")
		r.rule(AE5, LeaderCommitted, m.From, r.log.position(h.Commit), Position{})
		r.commitTo(h.Commit)
	}
	r.sendDurable(m.From, 0, HeartbeatReply{Read: h.Read})
}

// onHeartbeatReply notices lost messages. The peer is alive. If it has acknowledged nothing since
// its last reply, although entries were sent, they may be lost.
func (r *Raft) onHeartbeatReply(l *leader, p *progress, h HeartbeatReply) {
	r.confirmReads(l, p.id, h.Read)
	switch p.state {
	case ProgressProbe:
		if p.backoff > 0 {
			p.backoff--
		} else if p.asked {
			// Repeat the probe without entries, because it may only be slow.
			r.sendAppend(p, 0)
		}
	case ProgressReplicate:
		if p.matchIndex+1 < p.nextIndex && p.matchIndex == p.matched {
			// Ask with an empty AppendEntries: the peer refuses it if an entry before it is missing.
			r.rule(L3, NoProgress, p.id, Position{Index: p.matchIndex}, Position{Index: p.nextIndex})
			r.sendAppend(p, 0)
		}
		p.matched = p.matchIndex
	case ProgressSnapshot:
		r.retryShip(p)
	}
}
