package sim

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/raft"
)

const (
	oneVote    = "One Vote"    // in a term, over all boots of a node, and for one that stands
	votersOnly = "Voters Only" // stand and lead: by their logs, and with their directories
)

// ballot is a directory's vote in a term.
type ballot struct {
	term  raft.Term
	voter *record
}

// candidacy is a node that stands in a term.
type candidacy struct {
	term raft.Term
	node raft.NodeID
}

// chooses checks a new term or vote on its way to the disk: a vote is for whoever asked for it.
func (c *checker) chooses(h *server, from, to raft.HardState) {
	_, asked := c.stood[candidacy{to.CurrentTerm, to.VotedFor}]
	switch {
	case to.CurrentTerm < from.CurrentTerm:
		h.fail(monotony, "goes from term %d back to %d", from.CurrentTerm, to.CurrentTerm)
	case to.CurrentTerm == from.CurrentTerm && from.VotedFor != 0:
		h.fail(oneVote, "voted for n%d in term %d, now for n%d", from.VotedFor, to.CurrentTerm,
			to.VotedFor)
	case to.VotedFor != 0 && to.VotedFor != h.id && !asked:
		h.fail(oneVote, "votes for n%d in term %d, in which that node was not a candidate", to.VotedFor,
			to.CurrentTerm)
	case to.VotedFor != 0 && c.world.now < h.stalled:
		c.world.reach(markStuckVote)
	}
}

// voted checks a vote that leaves its voter: it must be on the disk.
func (c *checker) voted(h *server, term raft.Term, candidate raft.NodeID) {
	b, d := ballot{term, h.record}, h.record.durable.hard
	was, ever := c.votes[b]
	switch {
	case d.CurrentTerm < term || d.CurrentTerm == term && d.VotedFor != candidate:
		h.fail(durableFirst, "votes for n%d in term %d; its disk has term %d vote n%d", candidate, term,
			d.CurrentTerm, d.VotedFor)
	case !c.known[h.record.incarnation]:
		h.fail(oldDirectory, "votes in term %d with a directory that no configuration names", term)
	case ever && was != candidate:
		h.fail(oneVote, "votes for n%d and for n%d in term %d", was, candidate, term)
	}
	c.votes[b] = candidate
	c.world.moment(h)
}

// wasAsked checks that a node withholds its vote only for the reasons of Figure 2. Its own
// configuration is none: the candidate's may be newer, and need that vote. A new directory also
// refuses a candidate whose log ends before its admission, which may mean an earlier directory.
func (c *checker) wasAsked(h *server, m *raft.Message, ask raft.RequestVote) {
	s := h.core.Status()
	behind := cmp.Or(cmp.Compare(ask.LastLogTerm, s.LastTerm),
		cmp.Compare(ask.LastLogIndex, s.LastIndex)) < 0
	behind = behind || uint64(ask.LastLogIndex) < h.identity.Admitted
	_, elected := c.leaders[m.Term]
	follows := elected && s.Leader != 0
	if !ask.PreVote && s.Hard == (raft.HardState{CurrentTerm: m.Term}) && !follows && !behind {
		h.fail(liveness, "refuses n%d its vote in term %d without a reason", m.From, m.Term)
	}
}

// electedBy checks that those who decide by the winner's log voted for it, each with the directory
// that has its number.
func (c *checker) electedBy(h *server) {
	term, f := h.seen.status.Hard.CurrentTerm, c.inForce(&h.record.handed)
	voted := func(r *record) bool {
		return r == h.record && r.durable.hard == raft.HardState{CurrentTerm: term, VotedFor: h.id} ||
			c.votes[ballot{term, r}] == h.id
	}
	if !c.agree(f, voted) {
		h.fail(electedByQuorum, "leads term %d without the votes of a majority of %v", term, f.Members)
	}
}

// maybeVoter says whether a configuration makes a node a voter, with the directory that it has: the
// one as of an entry, or one in its log from there on. Any of these may come to count (§6).
func (c *checker) maybeVoter(h *server, from raft.Index) bool {
	names := func(f *configuration) bool {
		return f.IsVoter(h.id) && c.directory(f, h.id) == h.record
	}
	return names(c.configAt(from)) ||
		slices.ContainsFunc(h.record.handed.configs, func(at raft.Position) bool {
			return at.Index > from && names(c.configs[at])
		})
}

// stands checks that a node asks for votes only if it may be a voter, and does so if it has heard
// at most pre-votes since it started: its log may be the only one that can win.
func (c *checker) stands(h *server) {
	v, s, base := &h.seen, &h.seen.status, h.record.handed.base
	asks := s.Role == raft.PreCandidate || s.Role == raft.Candidate
	switch {
	case asks && !h.record.rolledBack && !c.maybeVoter(h, base):
		h.fail(votersOnly, "requests votes, although no configuration in its log from entry %d on "+
			"makes its data directory a voter", base)
	case v.since == 0:
		v.since = h.ticks + 1
	case v.stirred || s.Role != raft.Follower:
		v.stirred = true
	case h.ticks-v.since > 2*int64(c.world.plan.raft.ElectionTicks)+10 && !h.writer.busy &&
		c.maybeVoter(h, s.Commit) && (s.LastIndex > 0 || h.identity.Admitted == 0): // or nobody told it
		h.fail(votersOnly, "is a voter in the configuration of entry %d or later and has no leader, "+
			"but does not campaign", s.Commit)
	}
}

// silent checks that a node which knows that it was removed takes no part in later elections, but
// for a while in which it says good-bye. What it says of earlier ones may have waited for its disk.
func (c *checker) silent(h *server, m *raft.Message) {
	_, asks := m.Body.(raft.RequestVote)
	vote, votes := m.Body.(raft.VoteReply)
	since := max(h.record.removed, h.halted)
	// After a jump of its clock, a node still sends what it decides in the turn that sees the jump.
	elapsed := min(c.world.now-since, h.watch.now(c.world.now)-h.watch.now(since))
	if h.record.removed > 0 && m.Term > h.record.lastTerm && (asks || votes && vote.Granted) &&
		elapsed > 2*int64(h.memberClock().Election)*ms {
		h.fail(votersOnly, "has learned of its removal, but takes part in the election of term %d",
			m.Term)
	}
}

// leads checks that a leader goes when a configuration is committed that it is no part of.
func (c *checker) leads(h *server) {
	s, configs := &h.seen.status, h.record.handed.configs
	committed := len(configs) == 0 || configs[len(configs)-1].Index <= s.Commit
	if s.Role == raft.Leader && committed && !s.Members.IsVoter(h.id) {
		h.fail(votersOnly, "still leads term %d, although entry %d, which removes it, is committed",
			s.Hard.CurrentTerm, s.MembersIndex)
	}
}
