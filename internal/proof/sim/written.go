package sim

import "github.com/drystone-store/drystone/raft"

// What a node hands to its disk, and what it may say of that to others.

// handedOver checks what a core wants to be written.
func (c *checker) handedOver(h *server, a *raft.Append) {
	v, m := &h.seen, &h.record.handed
	if a.Seq != v.seq+1 {
		h.fail(monotony, "issues Append %d after Append %d", a.Seq, v.seq)
	}
	v.seq = a.Seq
	if a.Hard != m.hard {
		c.chooses(h, m.hard, a.Hard)
		m.hard = a.Hard
	}
	leads := v.status.Role == raft.Leader && v.status.Hard.CurrentTerm == a.Hard.CurrentTerm
	if s := a.Snapshot; s != nil {
		if leads {
			h.fail(leaderAppendOnly, "leads term %d and installs a snapshot", a.Hard.CurrentTerm)
		}
		v.applied = max(v.applied, s.LastIncludedIndex)
		end := raft.Position{Index: min(m.last(), s.LastIncludedIndex)}
		end.Term, _ = m.term(end.Index)
		c.world.reachIf(end.Index > m.base && !c.isCommitted(end), markDivergent)
		m.install(s, a.KeepLog)
	}
	if len(a.Entries) > 0 {
		c.appends(h, a.Entries, leads)
	}
}

func (c *checker) appends(h *server, entries []raft.Entry, leads bool) {
	m, first := &h.record.handed, entries[0].Index
	switch {
	case first > m.last()+1 || first <= m.base:
		h.fail(logMatching, "appends from %d to a log of (%d, %d]", first, m.base, m.last())
	case leads && first != m.last()+1:
		h.fail(leaderAppendOnly, "leads term %d and overwrites its entry %d", m.hard.CurrentTerm, first)
	case first <= h.seen.status.Commit:
		h.fail(stateMachineSafety, "overwrites entry %d, which it knows to be committed (up to %d)",
			first, h.seen.status.Commit)
	}
	if n := len(m.configs); n > 0 && m.configs[n-1].Index >= first {
		c.world.reach(markConfigLost)
	}
	m.cut(first)
	for i := range entries {
		e, prev := &entries[i], m.lastTerm()
		if e.Index != m.last()+1 || e.Term < prev || !c.chain.match(e, prev) {
			h.fail(logMatching, "appends entry %d@%d after %d@%d: there is a gap, or another log has a "+
				"different entry there", e.Index, e.Term, m.last(), prev)
		}
		if e.Kind == raft.EntryConfig {
			c.noted(h, e, leads)
		}
		m.append(e)
	}
}

// toApply checks an entry that a core hands out as committed.
func (c *checker) toApply(h *server, e *raft.Entry) {
	if e.Index != h.seen.applied+1 {
		h.fail(monotony, "is about to apply entry %d after entry %d", e.Index, h.seen.applied)
	}
	h.seen.applied = e.Index
	if !h.record.durable.holds(e.Index, e.Term) {
		h.fail(durableFirst, "is about to apply entry %d@%d, which is not on its disk", e.Index, e.Term)
	}
}

// leaves checks a message against what its sender's disk holds.
func (c *checker) leaves(h *server, m *raft.Message) {
	d := &h.record.durable
	c.silent(h, m)
	if m.From != h.id {
		h.fail("Addressing", "sends a message in the name of n%d", m.From)
	}
	has := raft.Index(0) // up to where the message says that its sender has the log
	switch body := m.Body.(type) {
	case raft.RequestVote:
		if body.PreVote {
			return // it asks about a term that nobody is in yet
		}
		c.voted(h, m.Term, h.id)
		if body.Transfer && !c.invited[candidacy{m.Term, h.id}] {
			h.fail(noDisruption, "campaigns in term %d as the target of a transfer, which no leader began",
				m.Term)
		}
		c.stood[candidacy{m.Term, h.id}] = body.Transfer
	case raft.VoteReply:
		if body.PreVote {
			return
		}
		if body.Granted {
			c.voted(h, m.Term, m.To)
		}
	case raft.Heartbeat:
		if body.Read > h.seen.read { // a round of reads begins; who fails now is late with the answers
			h.seen.read = body.Read
			c.world.hurts(h, faultPause, faultPause, faultIsolate)
		}
	case raft.AppendReply:
		if body.Success {
			has = body.MatchIndex
			c.acknowledges(h, m.To, m.Term, has)
		}
	case raft.SnapshotReply:
		has = body.MatchIndex
	}
	if sender := (candidacy{m.Term, h.id}); has > c.acknowledged[sender] {
		c.acknowledged[sender] = has
	}
	if m.Term > d.hard.CurrentTerm || m.Term == d.hard.CurrentTerm && has > d.last() {
		h.fail(durableFirst, "sends a message in term %d about entry %d, but its disk has term %d and "+
			"ends at entry %d",
			m.Term, has, d.hard.CurrentTerm, d.last())
	}
}

// acknowledges checks that a follower which says that its log equals the leader's up to an entry
// does not promise more than the leader can have asked for.
func (c *checker) acknowledges(h *server, to raft.NodeID, term raft.Term, match raft.Index) {
	m := &h.record.handed
	mine, ok := m.term(match)
	l := c.world.hosts[c.leaders[term].machine]
	s := &l.seen.status
	leads := l.id == to && l.up && s.Role == raft.Leader && s.Hard.CurrentTerm == term
	if ok && leads && m.hard.CurrentTerm == term && !l.record.handed.holds(match, mine) {
		h.fail(honestAcks, "acknowledges entry %d@%d to n%d, whose log of term %d does not hold it",
			match, mine, to, term)
	}
}

func (c *checker) wrote(h *server, appends []raft.Append) {
	for i := range appends {
		h.record.durable.apply(&appends[i])
	}
	h.record.pending = h.record.pending[:0]
}
