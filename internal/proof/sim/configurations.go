package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// What is checked of the membership.
const (
	electedByQuorum = "Elected By Quorum"  // of the configuration in the winner's log
	enoughLeft      = "Enough Left"        // a majority of those who stay is there
	checkQuorum     = "Check Quorum"       // a leader without a majority steps down
	oneChange       = "One Change"         // at most one configuration is not committed
	logDecides      = "Log Decides"        // the configuration is that of snapshot and log
	caughtUpFirst   = "Caught Up First"    // whoever counts has the log
	oldDirectory    = "Old Directory"      // removed, wiped or set back: nobody listens to it
	noDisruption    = "No Disruption"      // who hears a leader deposes it for nobody
	directories     = "Directories"        // a number and a directory are used once
	toldMembers     = "Told Of Membership" // what an operator is told is so
)

// configuration is a membership as the checker has it from the log.
type configuration = members.Configuration

// decided is a committed configuration.
type decided struct {
	index raft.Index
	*configuration
}

// inForce is the configuration that a log puts in force: its latest, committed or not (§6).
func (c *checker) inForce(m *mirror) *configuration {
	if n := len(m.configs); n > 0 {
		return c.configs[m.configs[n-1]]
	}
	return c.configAt(m.base)
}

// configAt is the configuration as of a committed entry.
func (c *checker) configAt(i raft.Index) *configuration {
	for n := len(c.decided) - 1; n >= 0; n-- {
		if c.decided[n].index <= i {
			return c.decided[n].configuration
		}
	}
	return c.first
}

// latest is the newest configuration that is committed.
func (c *checker) latest() *configuration { return c.configAt(raft.Index(len(c.committed))) }

// directory is the record of who has a number by a configuration; nil: nobody ever did.
func (c *checker) directory(f *configuration, id raft.NodeID) *record {
	held, _ := f.Roster.Holder(uint64(id))
	return c.directories[held.Incarnation]
}

// agree says whether enough directories do: more than half of the voters, and while joint more
// than half of the new ones as well.
func (c *checker) agree(f *configuration, does func(*record) bool) bool {
	return c.most(f, f.Voters, does) && (len(f.Next) == 0 || c.most(f, f.Next, does))
}

func (c *checker) most(f *configuration, voters []raft.NodeID, do func(*record) bool) bool {
	n := 0
	for _, id := range voters {
		if r := c.directory(f, id); r != nil && do(r) {
			n++
		}
	}
	return 2*n > len(voters)
}

// noted takes a configuration entry that a node hands to its disk.
func (c *checker) noted(h *server, e *raft.Entry, leads bool) {
	f := c.configs[positionOf(e)]
	if f == nil {
		m, err := raft.DecodeMembers(e.Data)
		if err != nil {
			h.fail("Wire", "writes the invalid configuration %d@%d: %v", e.Index, e.Term, err)
		}
		f = members.ConfigurationOf(m)
		c.configs[positionOf(e)] = f
		for _, r := range f.Roster {
			c.known[r.Incarnation] = r.Incarnation != ""
			c.wasVacant[r.Node] = c.wasVacant[r.Node] || r.Incarnation == ""
		}
	}
	if leads {
		c.checkNames(h, f)
		c.caughtUp(h, f, e.Index)
		c.checkFitToVote(h, f, e.Index)
		c.enoughLeft(h, f, e.Index)
		c.sparesConnected(h, f)
		c.checkConfirmations(h, f)
		c.world.turn(h, f)
	}
}

// lagMax is how many entries a learner may lack when it becomes a voter.
const lagMax = 200

// caughtUp checks that a new voter has nearly all of the leader's log, on its own disk, and that
// the leader hears it.
func (c *checker) caughtUp(h *server, f *configuration, at raft.Index) {
	before := c.inForce(&h.record.handed)
	enough := max(1, at-min(at-1, lagMax+1))
	term, ok := h.record.handed.term(enough)
	for _, id := range f.Members.All() {
		r := c.directory(f, id)
		switch {
		case !f.IsVoter(id) || before.IsVoter(id):
		case r == nil || r.durable.last() < enough || ok && !r.durable.holds(enough, term):
			h.fail(caughtUpFirst, "makes n%d a voter at entry %d, whose disk does not have entry %d", id,
				at, enough)
		case !c.lately(h, r):
			h.fail(caughtUpFirst, "makes n%d a voter at entry %d without recent contact with it", id, at)
		}
	}
}

// latelySlack is in ticks: what arrived in one is taken in the next at the latest.
const latelySlack = 3

// lately says whether a leader has heard a directory within an election timeout, by its own clock.
func (c *checker) lately(h *server, r *record) bool {
	tick, ever := h.ears[r]
	return r == h.record || ever && h.ticks-tick <= int64(c.world.plan.raft.ElectionTicks)+latelySlack
}

// hasQuorum checks that a leader steps down soon after it has lost its majority (thesis §6.2).
func (c *checker) hasQuorum(h *server, leadsOn bool) {
	v, f := &h.seen, c.inForce(&h.record.handed)
	if !leadsOn || f != v.inForce || c.agree(f, func(r *record) bool { return c.lately(h, r) }) {
		v.backed = h.ticks
	} else if alone := h.ticks - v.backed; alone > 3*int64(c.world.plan.raft.ElectionTicks) {
		h.fail(checkQuorum, "still leads %d ticks after it has lost contact with a majority", alone)
	}
}

// enoughLeft checks that a leader lets voters go only where it hears a majority of the rest: a
// change after which nobody could decide anything must be refused.
func (c *checker) enoughLeft(h *server, f *configuration, at raft.Index) {
	leaves := func(id raft.NodeID) bool { return !slices.Contains(f.Next, id) }
	there := func(r *record) bool { return c.lately(h, r) }
	if f.Joint() && slices.ContainsFunc(f.Voters, leaves) && !c.most(f, f.Next, there) {
		h.fail(enoughLeft, "changes the voters from %v to %v at entry %d without recent contact with "+
			"a majority of the new voters", f.Voters, f.Next, at)
	}
}

// configured compares the configuration that a core says is in force with its log's.
func (c *checker) configured(h *server) {
	v, now := &h.seen, c.inForce(&h.record.handed)
	if !now.Equal(v.status.Members) {
		h.fail(logDecides, "uses the configuration %v of entry %d, but its snapshot and log have %v",
			v.status.Members,
			v.status.MembersIndex, now.Members)
	}
	if now != v.inForce {
		v.inForce = now
		c.oneByOne(h)
	}
}

// oneByOne checks that each change in a log was begun when the one before was committed, and an
// entry of its leader's term.
func (c *checker) oneByOne(h *server) {
	log := h.record.handed.configs
	for i, at := range log {
		if i+1 < len(log) && !c.isCommitted(at) || !c.committedTerm(at.Term) {
			h.fail(oneChange, "has membership changes in its log at %v, but the change at entry %d, or "+
				"an entry of its term, was not committed before the next step", log, at.Index)
		}
	}
}

func (c *checker) isCommitted(p raft.Position) bool {
	return p.Index <= raft.Index(len(c.committed)) && c.committed[p.Index-1].term == p.Term
}

// committedTerm says whether an entry of a term is committed.
func (c *checker) committedTerm(t raft.Term) bool {
	_, found := slices.BinarySearchFunc(c.committed, t, func(e committed, t raft.Term) int {
		return int(e.term) - int(t)
	})
	return found
}

// decide takes a configuration that is newly committed. A joint one keeps the voters; the one after
// it has the new ones only (§6).
func (c *checker) decide(h *server, at raft.Position) {
	w, f, was := c.world, c.configs[at], c.latest()
	if f == nil {
		return
	}
	voters := was.Voters
	if was.Joint() {
		voters = was.Next
	}
	if !slices.Equal(f.Voters, voters) || was.Joint() && f.Joint() {
		h.fail(oneChange, "commits %v at entry %d, after %v", f.Members, at.Index, was.Members)
	}
	c.rosterMoves(was, f, at.Index)
	for _, id := range f.All() {
		w.reachIf(slices.Contains(f.Next, id) && slices.Contains(was.Learners, id), markPromoted)
		before, _ := was.Roster.Holder(uint64(id))
		if held, _ := f.Roster.Holder(uint64(id)); before.Peer != "" && before.Peer != held.Peer {
			w.reach(markMoved)
		}
	}
	for _, id := range f.All() {
		w.assign(c.directory(f, id), id)
	}
	leader := uint64(w.hosts[c.leaders[at.Term].machine].id)
	if !f.Joint() && f.Roster != nil && !members.IsMember(f.Members, leader) {
		w.reach(markLeaderRemoved)
	}
	c.meant(was, f, at.Index)
	c.checkRoles(was, f, at.Index)
	c.decided = append(c.decided, decided{at.Index, f})
	w.trace.line(h, "the members are %v", f.Members)
}

// wished notes what an operator asks for.
func (c *checker) wished(q *api.AdminRequest) {
	if q.Op == api.AdminReplace {
		c.replaces[q.Node] = c.world.now
	}
	if q.Op == api.AdminPromote {
		r := c.roles[raft.NodeID(q.Node)]
		r.asked = true
		c.roles[raft.NodeID(q.Node)] = r
	}
}

// meant checks that a directory makes way for another one only if somebody has asked for that since
// it was let in. Otherwise a request was carried out twice, and the second time hit the new one.
func (c *checker) meant(was, now *configuration, at raft.Index) {
	for _, e := range now.Roster {
		if _, known := was.Roster.Find(e.Node, e.Incarnation); !known {
			c.admitted[e.Incarnation] = c.world.now
		}
		held, _ := was.Roster.Holder(e.Node)
		r := c.directories[held.Incarnation]
		dismissed := now.Roster.Vacant(e.Node) && members.IsMember(was.Members, e.Node) &&
			!was.Roster.Vacant(e.Node)
		if !dismissed || !c.unasked(held) || r != nil && r.quarantined {
			continue
		}
		if !c.mayBeTakenOver(was, held) {
			c.world.fail(directories, "entry %d removes the data directory of n%d, which joined after "+
				"the replacement was requested", at, e.Node)
		}
		c.world.reach(markTakenOver)
	}
}

// rosterMoves checks that no directory is forgotten, that one which was removed never comes back,
// and that a number goes to another directory only when it waits for one.
func (c *checker) rosterMoves(was, now *configuration, at raft.Index) {
	for _, e := range was.Roster {
		if _, ok := now.Roster.Find(e.Node, e.Incarnation); e.Incarnation != "" && !ok {
			c.world.fail(directories, "entry %d drops the record of a data directory of n%d", at, e.Node)
		}
	}
	for _, id := range now.All() {
		held, ok := now.Roster.Holder(uint64(id))
		before, had := was.Roster.Holder(uint64(id))
		stays := members.IsMember(was.Members, uint64(id))
		same := held.Incarnation == before.Incarnation
		waits := !had || was.Roster.Vacant(uint64(id)) && held.Generation > before.Generation
		if !ok || same != stays || !stays && !waits {
			c.world.fail(directories, "entry %d: n%d is a member with directory %+v; previously member: "+
				"%v, with %+v", at, id, held, stays, before)
		}
	}
}

// heard is the last word of a leader.
type heard struct {
	leader raft.NodeID
	term   raft.Term
	tick   int64
}

// hears checks whom a node listens to: not to a directory of which it knows that it was removed.
func (c *checker) hears(h *server, from *record, m *wire.Message) {
	h.ears[from] = h.ticks
	switch {
	case from.rolledBack:
		h.fail(oldDirectory, "accepts a message from n%d, whose data directory was replaced by an "+
			"older copy", from.node)
	case h.identity.Removed != "": // it only waits until it leaves, and nobody listens to it
	case h.follows != nil && h.follows.Dismissed(uint64(from.node), from.incarnation):
		h.fail(oldDirectory, "accepts a message from n%d (%v) after applying its removal", from.node,
			m.Raft)
	}
}

// met checks whom a member gets to know: directories that some configuration names.
func (c *checker) met(h *server, incarnation string) {
	if h.identity.Cluster != "" && !c.known[incarnation] {
		h.fail(oldDirectory, "accepts the data directory %.8s, which no configuration names", incarnation)
	}
}

// beforeStep says whether a vote request must not move this node: it hears a leader, which did not
// ask for an election (thesis §4.2.3).
func (c *checker) beforeStep(h *server, m *raft.Message) (loyal bool) {
	ask, asks := m.Body.(raft.RequestVote)
	if !asks || ask.PreVote || ask.Transfer {
		return false
	}
	s := h.core.Status()
	return s.Role == raft.Follower && h.heard.leader != 0 &&
		h.heard.term == s.Hard.CurrentTerm && m.From != h.heard.leader &&
		h.ticks-h.heard.tick < int64(c.world.plan.raft.ElectionTicks)-1
}

func (c *checker) stepped(h *server, m *raft.Message, loyal bool) {
	ask, _ := m.Body.(raft.RequestVote)
	h.seen.stirred = h.seen.stirred || !ask.PreVote
	switch m.Body.(type) {
	case raft.AppendEntries, raft.Heartbeat, raft.InstallSnapshot:
		if h.core.Status().Hard.CurrentTerm == m.Term {
			h.heard = heard{m.From, m.Term, h.ticks}
		}
	case raft.AppendReply, raft.HeartbeatReply:
		if h.seen.replies == nil {
			h.seen.replies = map[raft.NodeID]peerReply{}
		}
		h.seen.replies[m.From] = peerReply{m.Term, h.ticks}
	case raft.TimeoutNow:
		c.invited[candidacy{m.Term + 1, h.id}] = true
	case raft.RequestVote:
		c.wasAsked(h, m, ask)
		if loyal && h.core.Status().Hard.CurrentTerm > h.heard.term {
			h.fail(noDisruption, "abandons its live leader n%d for n%d, a candidate in term %d",
				h.heard.leader, m.From, m.Term)
		}
	}
}

// opened checks the boot of a member: neither another directory of its number may have used it, nor
// this one.
func (c *checker) opened(h *server) {
	b := stream{uint64(h.id), h.identity.Boot}
	if c.boots[b] && !h.record.rolledBack {
		h.fail(directories, "reuses the boot number %d", b.boot)
	}
	c.boots[b] = c.boots[b] || !h.record.rolledBack
	h.record.boot = b.boot
}
