package events

import (
	"cmp"
	"time"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

// Watcher makes events of what the consensus of a node does. The consensus calls it, and waits.
type Watcher struct {
	Now  func() int64 // µs
	Tell func(Event)
	Text func(command []byte) string // what one of the machine does; "": it is not known

	Stack func(node uint64) *Stack // see StackTracker; optional

	// Listens says whether somebody wants to see each change of the node, and whether he has just
	// come. Otherwise the node is told when it changes its role, and once a second.
	Listens func() (now, anew bool)
	All     bool // nothing is left out, however busy a node is

	// TickLength is the time between two ticks. If it is 0, it is measured, which is exact only if the
	// node skips no ticks.
	TickLength time.Duration
}

// µs.
const (
	changeEvery   = 50_000    // a node that changes is told so often
	stateEvery    = 250_000   // one that does not
	unwatchedEach = 1_000_000 // one that nobody looks at
	meterEvery    = 100_000
)

// While a node's log grows by at most quietEntries in meterEvery, a listener gets each change of
// its state, up to maxExactStates in that time. Otherwise it gets a sample.
const quietEntries, maxExactStates = 8, 32

// So many events of each kind are told in meterEvery: while somebody listens, and otherwise.
const mostTold, mostKept = 10, 2

// Watch returns an engine that does what those of the kind do, and is watched by w.
func (w Watcher) Watch(kind replica.EngineKind) replica.EngineKind {
	kind = kind.OrNative()
	return replica.EngineKind{
		Name: kind.Name,
		New: func(c raft.Config, d raft.Restored) replica.Engine {
			e := &watched{
				Watcher: w, node: uint64(c.ID), links: map[raft.NodeID]*link{}, tick: 10_000,
				since: w.Now(),
			}
			e.decisions.most, e.writes.most = mostTold, mostTold
			before := c.Trace
			c.Trace = func(x raft.Event) {
				if before != nil {
					before(x)
				}
				e.trace(&x)
			}
			e.Engine = kind.New(c, d)
			return e
		},
	}
}

// watched is an engine that is watched.
type watched struct {
	replica.Engine
	Watcher
	node uint64

	writing []writing // handed out, and not durable

	links     map[raft.NodeID]*link
	decisions meter
	writes    meter
	metered   int64 // when the meters were set
	skipped   uint64

	exactStates   int        // how many more changes are reported at once, until the meters are set
	meteredLast   raft.Index // the last index when they were set
	listens, anew bool
	elects        bool // a rule that is not routine may have changed the role, the term or the vote

	looked int64 // when it was last seen whether the node has changed
	told   int64 // when the state was told
	last   outline
	log    []Entry // as it was told then
	ticks  int64   // since
	since  int64
	tick   int64 // how long one takes, as measured
}

// link is what goes to a peer and comes from it.
type link struct{ sent, got meter }

type writing struct {
	seq   uint64
	at    int64
	wrote Wrote
	saved *raft.SnapshotMeta
	after []raft.Message
}

// outline is what of a node is told as soon as it changes: the first part always.
type outline struct {
	fate struct {
		role    raft.Role
		leader  raft.NodeID
		hard    raft.HardState
		members raft.Index
	}
	commit, last, matched raft.Index // matched: the sum of the peers' match indexes
	votes                 int
	stack                 *Stack
	lagging               struct{ applied, durable raft.Index } // these wait for the next sample
}

func (e *watched) tell(b Body) { e.Tell(Event{e.Now(), e.node, b}) }

// takes says whether a meter lets an event pass.
func (e *watched) takes(m *meter, index uint64) bool {
	if e.All || m.takes(index) {
		return true
	}
	e.skipped++
	return false
}

func (e *watched) link(id raft.NodeID) *link {
	l := e.links[id]
	if l == nil {
		l = &link{meter{most: mostTold}, meter{most: mostTold}}
		e.links[id] = l
	}
	return l
}

func (e *watched) trace(x *raft.Event) {
	switch x.Kind {
	case raft.EventSent:
		e.sent(&x.Message)
	case raft.EventDisk:
		e.writing = append(e.writing, writingOf(&x.Append, e.Now()))
	case raft.EventDecided:
		if e.elects = e.elects || !daily[x.Reason]; !daily[x.Reason] ||
			e.takes(&e.decisions, uint64(x.A.Index)) {
			e.tell(Decided{x.Rule.String(), uint64(x.Term), x.Text(), x.Refused()})
		}
	}
}

func (e *watched) sent(m *raft.Message) {
	index, always := rare(m)
	if always || e.takes(&e.link(m.To).sent, index) {
		e.tell(Sent{messageOf(m)})
	}
}

func writingOf(a *raft.Append, now int64) writing {
	w := writing{seq: a.Seq, at: now, saved: a.Snapshot, after: a.After}
	if n := len(a.Entries); n > 0 {
		w.wrote = Wrote{Entries: uint64(n), FromIndex: uint64(a.Entries[0].Index),
			ToIndex: uint64(a.Entries[n-1].Index)}
	}
	return w
}

// Step passes on a message that arrived.
func (e *watched) Step(m raft.Message) {
	index, always := rare(&m)
	if always || e.takes(&e.link(m.From).got, index) {
		e.tell(Got{messageOf(&m)})
	}
	e.Engine.Step(m)
}

// Persisted tells of what is durable, unless Wrote has.
func (e *watched) Persisted(seq uint64) {
	e.Wrote(seq)
	e.Engine.Persisted(seq)
}

// Wrote tells of what is durable, and of the messages that waited for it. Who knows of a write
// before the consensus does calls it then.
func (e *watched) Wrote(seq uint64) {
	n := 0
	for ; n < len(e.writing) && e.writing[n].seq <= seq; n++ {
		w := &e.writing[n]
		if e.takes(&e.writes, w.wrote.ToIndex) {
			w.wrote.Ms = float64(e.Now()-w.at) / 1000
			e.tell(w.wrote)
		}
		if w.saved != nil {
			e.snapshot("received", 0, *w.saved)
		}
		for i := range w.after {
			e.sent(&w.after[i])
		}
	}
	rest := copy(e.writing, e.writing[n:])
	clear(e.writing[rest:])
	e.writing = e.writing[:rest]
}

func (e *watched) snapshot(what string, to raft.NodeID, m raft.SnapshotMeta) {
	e.tell(Snapshot{what, uint64(to), uint64(m.LastIncludedIndex), uint64(m.LastIncludedTerm)})
}

// Compact tells of a snapshot that the node saved.
func (e *watched) Compact(m raft.SnapshotMeta) {
	e.snapshot("saved", 0, m)
	e.Engine.Compact(m)
}

// Shipped tells of a snapshot that a peer has.
func (e *watched) Shipped(to raft.NodeID, m raft.SnapshotMeta, ok bool) {
	if ok {
		e.snapshot("sent", to, m)
	}
	e.Engine.Shipped(to, m, ok)
}

// Tick tells how the node is, if it is time to.
func (e *watched) Tick() {
	e.Engine.Tick()
	now := e.Now()
	if e.ticks++; e.ticks == 64 {
		e.tick, e.since, e.ticks = (now-e.since)/e.ticks, now, 0
	}
	e.listens, e.anew = e.Listens()
	if now-e.metered >= meterEvery {
		e.meter(now)
	}
	if now-e.looked >= changeEvery || e.anew {
		e.look(now, true)
	}
}

// IdleTicks returns 0 while there is a listener, which is shown the timers as they run.
func (e *watched) IdleTicks() int {
	if e.listens {
		return 0
	}
	return e.Engine.IdleTicks()
}

// Ready reports a change of the state before the messages that follow from it leave.
func (e *watched) Ready() (raft.Ready, bool) {
	ready, ok := e.Engine.Ready()
	if e.exactStates > 0 || e.elects {
		e.look(e.Now(), false)
	}
	return ready, ok
}

func (e *watched) meter(now int64) {
	most := uint32(mostTold)
	if e.exactStates = 0; !e.listens {
		most = mostKept
	} else if e.last.last <= e.meteredLast+quietEntries {
		e.exactStates = maxExactStates
	}
	e.meteredLast = e.last.last
	for _, l := range e.links {
		l.sent.set(most)
		l.got.set(most)
	}
	e.decisions.set(2 * most)
	e.writes.set(most)
	if e.skipped > 0 && now/1_000_000 != e.metered/1_000_000 {
		e.tell(Skipped{e.skipped})
		e.skipped = 0
	}
	e.metered = now
}

// look reports the state if it has changed. At the time of a sample, it also does if nothing was
// reported for a while.
func (e *watched) look(now int64, sample bool) {
	s := e.Status()
	o := outline{commit: s.Commit, last: s.LastIndex, votes: len(s.Votes), lagging: e.last.lagging}
	o.fate.role, o.fate.leader, o.fate.hard, o.fate.members = s.Role, s.Leader, s.Hard, s.MembersIndex
	for _, p := range s.Progress {
		o.matched += p.Match
	}
	if e.Stack != nil {
		o.stack = e.Stack(e.node)
	}
	due := o.fate != e.last.fate || e.listens && o != e.last
	o.lagging.applied, o.lagging.durable = s.Applied, s.Durable
	if since := now - e.told; sample {
		e.looked = now
		due = due || e.anew || since >= unwatchedEach || e.listens && (since >= stateEvery || o != e.last)
	}
	if e.elects = false; !due {
		return
	}
	e.exactStates--
	var tail []raft.Entry
	if log, ok := e.Engine.(interface{ Tail(int) []raft.Entry }); ok {
		tail = log.Tail(LogTold)
	}
	e.told, e.last, e.log = now, o, entriesOf(tail, e.log, e.Text)
	state := stateOf(&s, e.log, cmp.Or(e.TickLength.Microseconds(), e.tick))
	state.Stack = o.stack
	e.tell(state)
}
