package sim

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

// The properties that are checked at every step. The first five are Figure 3's.
const (
	electionSafety     = "Election Safety"
	leaderAppendOnly   = "Leader Append-Only"
	logMatching        = "Log Matching"
	leaderCompleteness = "Leader Completeness"
	stateMachineSafety = "State Machine Safety"

	committedOnQuorum = "Committed On Quorum" // as the disks have it, not as the leader believes
	durableFirst      = "Durable First"       // nothing leaves before what it says is durable
	honestAcks        = "Honest Acknowledgement"
	ownTerm           = "Own-Term Commit" // §5.4.2: a leader counts only entries of its own term
	durability        = "Durability"      // a new start finds all that was made durable
	monotony          = "Monotony"        // term, vote, commit, applied and matchIndex never go back
	equalState        = "Equal State"     // equal applied index, equal state hash
)

// fail ends the run: this node breaks a property.
func (h *server) fail(property, format string, args ...any) {
	h.world.fail(property, "n%d %s", h.id, fmt.Sprintf(format, args...))
}

// checker watches every node from outside: what it hands to its disk, to the network and to its
// machine, and what it says of itself.
type checker struct {
	world     *world
	chain     chain
	committed []committed // by index - 1
	leaders   map[raft.Term]office
	votes     map[ballot]raft.NodeID
	stood     map[candidacy]bool // true: a leader told it to
	invited   map[candidacy]bool // a leader has sent it TimeoutNow, in the term before
	cluster   string

	acknowledged map[candidacy]raft.Index // the most, by a node in a term
	readRounds   map[readRound]bool

	first       *configuration                   // that the log begins with
	decided     []decided                        // the configurations that are committed
	configs     map[raft.Position]*configuration // those of all logs
	directories map[string]*record               // by incarnation
	known       map[string]bool                  // incarnations that some configuration names
	boots       map[stream]bool                  // of members
	admitted    map[string]int64                 // when an incarnation was named first
	roles       map[raft.NodeID]role
	wasVacant   map[uint64]bool  // in some log
	replaces    map[uint64]int64 // when a number was to get another directory

	// askedAsNonVoter is kept by incarnation, because the starts of a directory can differ in their
	// flags, and the admission of an earlier start can commit after a later one has begun.
	askedAsNonVoter map[string]bool
}

type committed struct {
	term raft.Term
	at   int64  // when somebody knew
	hash uint64 // of the state after it; 0: nobody has applied it
}

// office is who was elected in a term, and in which of its boots: to be elected again in a term
// after a crash is as bad as another's election.
type office struct {
	machine int
	boot    uint32
}

// record is what the checker knows of a directory over all its boots.
type record struct {
	node        raft.NodeID
	handed      mirror        // the log as the core handed it to its disk
	durable     mirror        // the log as the disk acknowledged it
	pending     []raft.Append // being written: after a crash any beginning of it may be there
	saved       raft.Index    // of the newest snapshot that was saved
	received    raft.Index    // of the newest snapshot that came from a leader
	cluster     string
	incarnation string // until it has a cluster, the one that it has announced last
	boot        uint64
	damaged     bool          // something was done to its disk: it need not find all that was durable
	rot         *rot          // bytes of it have changed, and no start has got over that yet
	short       raft.Position // the last of what it has acknowledged and may miss; zero: nothing
	isClosed    bool          // its last process has stopped cleanly
	quarantined bool          // a start has asked for its replacement
	discarded   bool          // its removal is committed, and its node has begun to empty it
	repaired    bool          // it is the successor of a discarded one
	repairEnded bool          // and its node has ended the repair
	nonVoter    bool          // it asks to join as a non-voter
	added       bool          // a leader has looked at it for an operator's request to add it
	rolledBack  bool          // it is an older copy of another one
	removed     int64         // since when it says that it was removed; 0: it does not
	lastTerm    raft.Term     // in which it was then

	image     *record  // the directory of which it is a copy, made before that had a cluster
	announced []string // its incarnations so far, until it has a cluster
	starts    int      // counts the incarnations that it and its copies have announced
}

// view is what the checker last saw of a node in this boot.
type view struct {
	status   raft.Status
	seq      uint64
	applied  raft.Index // handed to the machine
	reported uint64     // the newest entry that the applier has reported to the host
	read     uint64     // the newest round of reads that it asked the others about
	since    int64      // ticks when it started, and one
	stirred  bool       // since then it heard more than pre-votes, or stood
	inForce  *configuration
	backed   int64                     // the last tick at which it had a majority, or needed none
	replies  map[raft.NodeID]peerReply // the last reply of each follower
	isFull   map[*record]bool          // by the last report of each directory
}

func newChecker(w *world) checker {
	return checker{
		world: w, chain: chain{}, leaders: map[raft.Term]office{}, votes: map[ballot]raft.NodeID{},
		stood: map[candidacy]bool{}, configs: map[raft.Position]*configuration{},
		directories: map[string]*record{}, known: map[string]bool{}, boots: map[stream]bool{},
		roles: map[raft.NodeID]role{}, wasVacant: map[uint64]bool{},
		admitted: map[string]int64{}, replaces: map[uint64]int64{}, readRounds: map[readRound]bool{},
		acknowledged: map[candidacy]raft.Index{}, invited: map[candidacy]bool{},
		askedAsNonVoter: map[string]bool{},
	}
}

// ready checks what a core wants done before it is done.
func (c *checker) ready(h *server, fx *replica.Effects) {
	if fx.Append.Seq != 0 {
		c.handedOver(h, &fx.Append)
	}
	for i := range fx.Apply {
		c.toApply(h, &fx.Apply[i])
	}
	for i := range fx.Queries { // a stale read says how old it is as of now
		if client, _ := host.OwnRead(fx.Queries[i].Ticket); client > 0 {
			c.world.clients.attempts[client-1].shown = c.world.now
		}
	}
}

// observe compares what a core says of itself with what it said before, and with what the others
// said.
func (c *checker) observe(h *server) {
	w, v, m := c.world, &h.seen, &h.record.handed
	was, s := v.status, h.core.Status()
	v.status = s
	sameTerm := was.Hard.CurrentTerm == s.Hard.CurrentTerm
	leadsOn := s.Role == raft.Leader && was.Role == raft.Leader && sameTerm
	switch {
	case s.Hard.CurrentTerm < was.Hard.CurrentTerm, s.Commit < was.Commit, s.Applied < was.Applied:
		h.fail(monotony, "goes back from term %d commit %d applied %d to %d, %d, %d",
			was.Hard.CurrentTerm, was.Commit, was.Applied, s.Hard.CurrentTerm, s.Commit, s.Applied)
	case s.SnapshotIndex > max(s.Applied, v.applied) || s.Applied > s.Commit ||
		s.Commit > s.LastIndex || s.FirstIndex > s.SnapshotIndex+1:
		h.fail(monotony, "has first %d snapshot %d applied %d commit %d last %d, which are out of order",
			s.FirstIndex, s.SnapshotIndex, s.Applied, s.Commit, s.LastIndex)
	case s.LastIndex == m.last() && s.LastTerm != m.lastTerm():
		h.fail(logMatching, "reports %d@%d as its last entry, but wrote %d@%d to disk", s.LastIndex,
			s.LastTerm, m.last(), m.lastTerm())
	}
	if s.Role == raft.Leader && !leadsOn {
		c.elected(h)
	}
	if s.Commit > was.Commit {
		c.commits(h, was.Commit)
	}
	if leadsOn {
		c.counted(h, was.Commit)
		c.matches(h, was.Progress)
	}
	c.leads(h)
	c.hasQuorum(h, leadsOn)
	c.stands(h)
	c.configured(h)
	if was.Role != s.Role || !sameTerm {
		w.trace.line(h, "is %v (leader n%d) commit=%d applied=%d last=%d@%d", s.Role, s.Leader,
			s.Commit, s.Applied, s.LastIndex, s.LastTerm)
	}
}

func (c *checker) elected(h *server) {
	w, term := c.world, h.seen.status.Hard.CurrentTerm
	now := office{h.index, h.boot}
	if was, ok := c.leaders[term]; ok && was != now {
		h.fail(electionSafety, "is elected in term %d, in which n%d was already elected", term,
			w.hosts[was.machine].id)
	}
	c.leaders[term] = now
	w.reach(markElected)
	w.reachIf(w.truth.SettingsSet && h.flags.settings != w.truth.Settings, markOtherSettings)
	w.moment(h)
	w.operators.onElected(h)
	if w.healing {
		w.stable(h)
	}
	c.complete(h)
	c.electedBy(h)
}

// complete checks that a leader has the newest committed entry, if that is of an earlier term. With
// Log Matching it stands for all before it.
func (c *checker) complete(h *server) {
	n, leads := len(c.committed), h.seen.status.Hard.CurrentTerm
	if n == 0 {
		return
	}
	if term := c.committed[n-1].term; term < leads && !h.record.handed.holds(raft.Index(n), term) {
		h.fail(leaderCompleteness, "leads term %d without the committed entry %d@%d", leads, n, term)
	}
}

// commits checks the entries that a node newly knows to be committed.
func (c *checker) commits(h *server, from raft.Index) {
	m, known, commit := &h.record.handed, raft.Index(len(c.committed)), h.seen.status.Commit
	for i := max(from, m.base) + 1; i <= commit; i++ {
		term, ok := m.term(i)
		switch {
		case !ok:
			h.fail(stateMachineSafety, "commits entry %d, which it does not have", i)
		case i > known:
			c.committed = append(c.committed, committed{term: term, at: c.world.now})
			c.decide(h, raft.Position{Index: i, Term: term})
		case c.committed[i-1].term != term:
			h.fail(stateMachineSafety, "commits %d@%d where %d@%d was committed", i, term, i,
				c.committed[i-1].term)
		}
	}
	if raft.Index(len(c.committed)) < commit {
		h.fail(stateMachineSafety, "considers entry %d committed, but no leader has committed it", commit)
	}
	if commit > known {
		c.onQuorum(h)
	}
}

// counted checks that a leader commits earlier terms' entries only along with one of its own
// (Figure 8).
func (c *checker) counted(h *server, from raft.Index) {
	s := &h.seen.status
	term, ok := h.record.handed.term(s.Commit)
	if s.Commit > from && ok && term != s.Hard.CurrentTerm {
		h.fail(ownTerm, "leads term %d, but commits entry %d of the earlier term %d by counting replicas",
			s.Hard.CurrentTerm, s.Commit,
			term)
	}
}

// matches checks that a leader counts only what a peer has acknowledged, and never forgets that.
func (c *checker) matches(h *server, was []raft.Progress) {
	for _, now := range h.seen.status.Progress {
		most := c.acknowledged[candidacy{h.seen.status.Hard.CurrentTerm, now.ID}]
		if now.ID != h.id && now.Match > most {
			h.fail(honestAcks, "has matchIndex %d for n%d, which has acknowledged only entry %d",
				now.Match, now.ID, most)
		}
		for _, p := range was {
			if p.ID == now.ID && p.Match > now.Match {
				h.fail(monotony, "leads term %d and lowers matchIndex of n%d from %d to %d",
					h.seen.status.Hard.CurrentTerm, p.ID, p.Match, now.Match)
			}
		}
	}
}

// onQuorum checks that the newest committed entry is on enough disks, by the configuration in the
// log of the node that commits it, and with every leader of a later term.
func (c *checker) onQuorum(by *server) {
	i := raft.Index(len(c.committed))
	term := c.committed[i-1].term
	holds := func(r *record) bool { return r.durable.holds(i, term) }
	f := c.inForce(&by.record.handed)
	// A configuration that was appended since it was looked at last counts only from then on.
	earlier := by.seen.inForce != nil && by.seen.inForce != f && c.agree(by.seen.inForce, holds)
	if !earlier && !c.agree(f, holds) && !c.lostSince(f, i, term) {
		by.fail(committedOnQuorum, "commits entry %d@%d, which is not on the disks of a majority of %v",
			i, term, f.Members)
	}
	for _, h := range c.world.hosts {
		if h.up && h.seen.status.Role == raft.Leader {
			c.complete(h)
		}
	}
}

// applying checks an entry against the one committed history there is, and lets the truth know
// of it when nobody applied it before.
func (c *checker) applying(h *server, e *raft.Entry) {
	if e.Index > raft.Index(len(c.committed)) {
		h.fail(stateMachineSafety, "applies entry %d, which is not committed", e.Index)
	}
	if term := c.committed[e.Index-1].term; e.Term != term || !c.chain.has(e) {
		h.fail(stateMachineSafety, "applies an entry %d@%d that differs from the committed entry %d@%d",
			e.Index, e.Term, e.Index, term)
	}
	if t := &c.world.truth; uint64(e.Index) == t.Index+1 {
		t.apply(e)
	}
}

// applied compares a node's state hash with those of the others at the same index.
func (c *checker) applied(h *server, s *statemachine.State) {
	at := s.Point()
	if at.Index == 0 {
		return
	}
	c.understood(h, at)
	if at.Index > uint64(len(c.committed)) {
		h.fail(stateMachineSafety, "has the state of entry %d, which is not committed", at.Index)
	}
	c.world.truth.same(h)
	was, hash := &c.committed[at.Index-1], s.Hash()
	if was.hash == 0 {
		was.hash = hash
		c.world.Digest = mix(c.world.Digest, hash)
	}
	if was.hash != hash {
		h.fail(equalState, "has state hash %016x at entry %d, but another node had %016x", hash, at.Index,
			was.hash)
	}
}
