package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// Host is the loop's part: Handle takes what has happened, and Ready returns what the node must do.
type Host struct {
	config  Config
	replica *replica.Replica
	now     uint64  // ms, of the latest input
	out     Effects // what the host adds to the replica's effects with the next Ready

	inForce  *members.Configuration // the latest in the log
	applied  *members.Configuration // the one in the applied state
	removed  string                 // why this node is no member any more; "": it is one
	promoter members.Promoter
	changing *change // the change of the members that is being committed
	inUpkeep bool    // a change that this node has begun by itself is under way

	holderSince map[string]uint64      // ms, by incarnation; see noteHolders
	lostAt      map[raft.NodeID]uint64 // when the last connection with each peer broke, in ms

	catchingUp []raft.NodeID // followers for which this leader retains its log

	catchUps        map[raft.NodeID]catchUp // see outrun.go
	outrunFollowers []raft.NodeID

	unapplied      backlog
	inMemory       backlog // the log
	snapshotBehind bool    // see Events
	restoring      bool    // see Events

	callers     callers
	calls       calls
	comparison  comparison
	preparation preparation // of the last planned transfer
	voters      voterWatch
	learners    learnerWatch
	reach       reachWatch

	stop      stopState
	draining  bool             // the node is about to stop, and takes no more requests
	drainEnds uint64           // ms; from then on it stops though it leads
	handover  members.Transfer // to the node that leads after it

	space    api.Space   // what the log has left
	received raft.Append // begins the log with a received snapshot, and is not durable yet
	released raft.Index  // Effects have said that the log is not needed before it
	err      error       // see Err

	nonVoters health.NonVoterProblems // as of the last tick
}

// Config is what a Host is started with.
type Config struct {
	Boot       uint64             // names this process in the log
	Clock      members.Clock      // what a leader measures its members with
	Applied    []byte             // the encoded membership in the replica's first state
	Membership membership.Guarded // the node's identity and peers
	Store      *storage.Store     // has the replica's log
	Admitted   raft.Index         // as in raft.Config
	Reserve    int64              // bytes that the log keeps for a full disk

	MemoryBytes int64  // of the node; 0: not known
	Hash        uint64 // statemachine.State.ComparedHash of the replica's first state
	CompareMs   uint64 // between comparisons of the nodes' states; 0: there are none

	// LocalQueries says that the program reads its own copy of the state after a query, so another
	// node must not answer one.
	LocalQueries bool

	// Named is told which number a request gets in the log; it may be nil.
	Named func(t replica.Ticket, serial uint64)

	// PrepareClients gets this node's clients ready for a planned change of the leader, and reports
	// whether they are. It is called repeatedly, and must not block. It may be nil.
	PrepareClients func() bool

	// Reach tries to connect to an address. It is called outside the loop.
	Reach func(address string, timeoutMs uint64) (connected bool)
	// Probe asks the node at an address who it is. It is called outside the loop.
	Probe func(address string, timeoutMs uint64) Probe
}

// New returns the host of a replica.
func New(r *replica.Replica, c Config) *Host {
	h := &Host{config: c, replica: r, handover: members.Transfer{Clock: c.Clock}}
	h.handover.Prepare = h.prepareToStop
	h.callers.reads = make(map[replica.Ticket]func(api.ReadResult))
	h.voters = newVoterWatch()
	h.lostAt = make(map[raft.NodeID]uint64)
	h.setApplied(c.Applied)
	h.comparison.record(uint64(r.Status().SnapshotIndex), c.Hash)
	h.setInForce(r.Status().Members)
	return h
}

// Handle takes what happened. now is monotonic, in ms.
func (h *Host) Handle(now uint64, e *Events) {
	r := h.replica
	h.now, h.space, h.snapshotBehind = now, e.Space, e.SnapshotBehind
	r.Advance(now)
	r.SetSuspended(e.SuspendedMs)
	if e.SkippedTicks > 0 {
		h.tick(e.SkippedTicks, e.Calendar)
	}
	r.SetSpace(e.Space)
	if e.Persisted > 0 {
		r.Engine().Persisted(e.Persisted)
		h.restoreReceived(e.Persisted)
	}
	for i := range e.Received {
		h.receive(&e.Received[i])
	}
	for _, id := range e.Lost {
		r.Lost(id)
		h.lostAt[id] = h.now
		h.calls.onLost(id)
		h.voters.onLost(id)
		delete(h.catchUps, id)
	}
	for i := range e.Applied {
		h.reportApplied(&e.Applied[i])
	}
	for _, meta := range e.Saved {
		h.compact(meta)
		// A received snapshot may be the log's beginning by now, and its Append not durable yet.
		h.release(min(r.Status().FirstIndex, meta.LastIncludedIndex+1))
	}
	for _, s := range e.Shipped {
		r.Engine().Shipped(s.To, s.Meta, s.OK)
		h.recordTransfer(s, r.Status().FirstIndex)
	}
	for _, call := range e.Calls {
		call()
	}
	if e.Drain {
		h.drain()
	}
	for i := range e.Writes {
		h.write(&e.Writes[i])
	}
	for i := range e.Reads {
		h.read(&e.Reads[i])
	}
	for _, t := range e.Cancelled {
		h.cancel(t)
	}
	if e.Ticked {
		r.SetApplying(e.Applying)
		h.restoring = e.Restoring
		h.tick(1, e.Calendar)
	}
	if h.voters.isOutdated {
		h.observeVoters(new(r.Status()))
	}
	h.advanceCalls()
	h.resumeWoken()
	h.attemptEarly()
}

// tick passes ticks to the replica, and then does the host's periodic work.
func (h *Host) tick(ticks int, calendar uint64) {
	h.replica.SetCalendar(calendar)
	for range ticks {
		h.replica.Tick()
	}
	h.expireWaiters()
	h.endWaitsIfCutOff()
	h.tendMembers()
	h.compareIfDue()
}

// handoverPatience is how long a node that stops offers its leadership, in election timeouts.
const handoverPatience = 4

// drain takes no more requests: this node is about to stop.
func (h *Host) drain() {
	if !h.draining {
		h.draining, h.drainEnds = true, h.now+handoverPatience*h.config.Clock.Election
	}
	h.EndStopWait()
	h.replica.Drain()
	h.refuseWaiters(sleeping, lapsed)
}

// HandOver hands leadership to another node once this one drains (Events.Drain), so that nobody
// waits for an election timeout (thesis §3.10). It returns true when another node leads, or none
// can: then this node can stop as soon as all its callers have their answers.
func (h *Host) HandOver(now uint64) bool {
	if !h.draining || now >= h.drainEnds {
		return h.draining
	}
	t := &h.handover
	done, refusal := h.stepTransfer(t, now)
	if refusal == nil {
		return done
	}
	if refusal.Code == api.CodeTransferFailed { // another node may take over
		*t = members.Transfer{Clock: t.Clock, Passed: append(t.Passed, t.To), Prepare: t.Prepare}
	}
	nobody := refusal.Code == api.CodeNotVoter && len(t.Passed) == 0
	return nobody || h.replica.Status().Role != raft.Leader
}

// prepareToStop waits for the other members' clients, but leaves half of the time to the election.
// This node's own clients have left.
func (h *Host) prepareToStop() bool {
	return h.prepareMembers() || h.now+handoverPatience/2*h.config.Clock.Election >= h.drainEnds
}

// setInForce takes the latest configuration in the log. The index of its entry would not tell
// whether it is another one: two leaders may each have put one there, and one was overwritten.
func (h *Host) setInForce(m raft.Members) {
	if h.inForce == nil || !h.inForce.Equal(m) {
		h.inForce = members.ConfigurationOf(m)
	}
}

// setApplied takes the membership in the applied state. It was legible when it entered the log.
func (h *Host) setApplied(encoded []byte) {
	applied, err := members.Read(encoded)
	if err != nil {
		panic("host: " + err.Error())
	}
	h.applied = applied
	h.noteHolders()
}

// receive takes messages of a peer, unless its ID belongs to a later incarnation. A peer that is
// newer than this node's log may lead it or ask for its vote, but cannot answer for an earlier one.
func (h *Host) receive(p *Received) {
	before := h.replica.Status()
	h.setInForce(before.Members)
	if h.inForce.Superseded(uint64(p.From), p.Incarnation) {
		return
	}
	counts := h.inForce.Counts(uint64(p.From), p.Incarnation)
	for _, m := range p.Messages {
		switch peer := m.Peer.(type) {
		case nil:
			if isReply(m.Raft) {
				if !counts {
					continue
				}
				h.voters.onReply(p.From, h.now)
			}
			if h.mayStep(&before, m.Raft) {
				h.replica.Engine().Step(*m.Raft)
			}
		case api.ReadAsk:
			if !counts {
				peer.Term = 0 // the term would confirm this leader, like a reply
			}
			h.replica.Receive(p.From, peer)
		case api.Call:
			h.onCall(p.From, peer)
		case api.CallReply:
			h.onCallReply(p.From, peer)
		default:
			h.replica.Receive(p.From, peer)
		}
	}
}

// restoreReceived has the state replaced by a received snapshot, once the log durably begins with
// it. Before that, a crash could leave a log that does not lead to what a reader was shown.
func (h *Host) restoreReceived(persisted uint64) {
	if s := h.received.Snapshot; s != nil && persisted >= h.received.Seq {
		h.out.Restore, h.received = s, raft.Append{}
		h.release(s.LastIncludedIndex + 1)
	}
}

// release says that the log is not needed before an index.
func (h *Host) release(before raft.Index) {
	if before > h.released {
		h.out.Release, h.released = before, before
	}
}

// reportApplied tells the replica, and the requests that wait here, what the applier has done.
func (h *Host) reportApplied(a *Applied) {
	h.replica.AppliedEntries(a.Entries)
	h.takeEarlyResults()
	h.callers.queues.onApplied(a.Entries)
	for i := range a.Entries {
		if config := a.Entries[i].Config; config != nil {
			h.setApplied(config)
		}
		h.comparison.record(a.Entries[i].Index, a.Entries[i].Hash)
	}
	if n := len(a.Entries); n > 0 {
		h.unapplied.removeUpTo(raft.Index(a.Entries[n-1].Index))
	}
	if r := a.Restored; r != nil {
		h.replica.Restored(r.Point, r.Lookup)
		h.unapplied.removeUpTo(raft.Index(r.Point.Index))
		h.setApplied(r.Config)
		h.comparison.record(r.Point.Index, r.Hash)
		h.callers.queues.onRestored(r.Point.Index)
	}
}

// Effects is what a node must do now.
type Effects struct {
	replica.Effects
	Restore *raft.SnapshotMeta // replace the state by this snapshot, before Apply; nil: keep it
	Release raft.Index         // the log is not needed before it any more; 0: nothing new

	// CatchingUp lists the followers that needed a snapshot and have not caught up; nil: no change.
	CatchingUp *[]raft.NodeID
	// Members is the configuration in force, which decides the order of the transfers in Ship.
	Members *members.Configuration

	// Background are functions that take long. Call what they return in the loop (Events.Calls).
	Background []func() (then func())
}

// ForApplier says whether the applier has to do any of this: Restore, then Apply, then Queries.
func (fx *Effects) ForApplier() bool {
	return fx.Restore != nil || len(fx.Apply)+len(fx.Queries) > 0
}

// Ready returns what is to be done, and whether there is anything. Call it until there is nothing.
func (h *Host) Ready(now uint64) (Effects, bool) {
	h.now = now
	h.replica.Advance(now)
	fx, more := h.replica.Ready()
	h.takeAnswers(&fx)
	h.resumeWoken()
	h.unapplied.add(fx.Append.Entries, entryOverhead)
	h.inMemory.add(fx.Append.Entries, entryOverhead)
	if fx.Append.Snapshot != nil {
		h.received = fx.Append
	}
	out := h.out
	h.out = Effects{}
	more = more || out.Restore != nil || out.Release > 0 || out.CatchingUp != nil ||
		len(out.Background)+len(out.Answers)+len(out.ReadAnswers)+len(out.Forward) > 0
	fx.Answers = append(fx.Answers, out.Answers...)
	fx.ReadAnswers = append(fx.ReadAnswers, out.ReadAnswers...)
	fx.Forward = append(fx.Forward, out.Forward...)
	out.Effects = fx
	out.Members = h.inForce
	return out, more
}

// Sleep returns the inputs that the host can do without for now, and when Ready is due again. Call
// it after Ready has returned false.
func (h *Host) Sleep() replica.Sleep { return h.replica.Sleep() }

// LagMs returns how long the oldest work of the applier has been waiting, if that is longer than
// the apply timeout, and otherwise 0.
func (h *Host) LagMs() uint64 {
	if !h.replica.Lagging() {
		return 0
	}
	return h.replica.LagMs()
}

// Abandon answers all callers with what is known of their requests, because the node stops.
func (h *Host) Abandon(now uint64, e *Events) {
	e.Received, e.Lost, e.Drain, e.Ticked = nil, nil, true, false
	h.Handle(now, e)
	h.refuseWaiters(querying)
	h.replica.Abandon()
	for _, r := range h.calls.relays {
		r.abandon(h)
	}
}
