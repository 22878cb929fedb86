package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// wake lets the loop run: at once, or after a while in which more may gather.
func (h *server) wake() {
	switch w := h.world; {
	case h.paused: // the tick that it misses wakes it when it goes on
	case w.plan.loopDelay == 0 && !h.looping:
		h.loop()
	case !h.loopPlanned:
		h.loopPlanned = true
		w.after(w.random.spread(w.plan.loopDelay), h, h.loop)
	}
}

// mostTurns is far above how often a replica has something to do without another input or later
// time. One that always has would hold up its node for ever.
const mostTurns = 100_000

// loop feeds what gathered and carries out what comes of it.
func (h *server) loop() {
	h.loopPlanned = false
	if h.replica == nil {
		return
	}
	h.looping = true
	defer func() { h.looping = false }()
	if h.record.short.Index > 0 {
		defer h.misses()
	}
	now := h.clock()
	e := &h.events
	c := &h.world.clients
	asked := c.hands(h, e)
	c.beginEarlyTurn(h, e)
	ticked := e.Ticked
	skippable := h.takeIdleTick(now, e)
	e.Calendar = h.calendar()
	e.SnapshotBehind = h.delaysEntries()
	h.ledMembers = nil
	h.handle(now, e)
	h.seen.reported = h.state.Point().Index // the events held all that the applier has done
	if slices.Contains(e.Lost, h.heard.leader) {
		h.heard = heard{}
	}
	e.Empty()
	if err := h.node.Err(); err != nil {
		h.mustStop(err)
		return
	}
	handedOver := h.node.HandOver(now)
	if skippable {
		h.ready(now, h.carryOutIdle)
	} else {
		h.ready(now, h.carryOut)
		h.updateIdleness(ticked)
	}
	h.world.check.observe(h)
	c.handed(h, asked)
	c.endEarlyTurn(h, ticked)
	if ticked {
		h.follows = h.world.check.configAt(raft.Index(h.state.Point().Index))
	}
	h.setAlarm(now)
	h.goesIf(handedOver)
}

// setAlarm plans the turn that the host asks for between two ticks.
func (h *server) setAlarm(now uint64) {
	if until := h.node.Sleep().Until; until != 0 && (h.alarmAt == 0 || until < h.alarmAt) {
		h.alarmAt = until
		h.world.after(h.local(int64(until-now)*ms), h, func() {
			if h.alarmAt == until {
				h.alarmAt = 0
				h.wake()
			}
		})
	}
}

// ready takes all that is to be done.
func (h *server) ready(now uint64, carryOut func(*host.Effects)) {
	fx := &h.effects
	for turns, more := 0, false; ; turns++ {
		if *fx, more = h.node.Ready(now); !more {
			return
		}
		if turns == mostTurns {
			h.fail(liveness, "never becomes idle")
		}
		h.world.check.ready(h, &fx.Effects)
		carryOut(fx)
	}
}

// watched is a node's consensus, with checks of what each message does to it.
type watched struct {
	replica.Engine
	node *server
}

func (e watched) Step(m raft.Message) {
	check := &e.node.world.check
	before := check.beforeStep(e.node, &m)
	e.node.checkTicksFirst(&m)
	e.node.confirmReads(&m)
	e.node.creditReply(&m)
	e.Engine.Step(m)
	e.node.recordLedMembers(&m)
	check.stepped(e.node, &m, before)
}

// Read checks that each round has a new ID. Otherwise a late reply to one could confirm another.
func (e watched) Read(id uint64) error {
	c, round := &e.node.world.check, readRound{e.node.record, id}
	if c.readRounds[round] {
		e.node.fail(linearizability, "uses the ID %d for a second round of reads", id)
	}
	c.readRounds[round] = true
	err := e.Engine.Read(id)
	if err == nil {
		e.node.addPendingRead(id)
	}
	return err
}

type readRound struct {
	directory *record
	id        uint64
}

func (e watched) Propose(entry []byte) error {
	s := e.Status()
	err := e.Engine.Propose(entry)
	if h := e.node; err == nil {
		h.world.checkCorrection(h, entry, s.Members)
		if stop := &h.world.fullStop; h.isBelowFloor() {
			stop.lastTerm = max(stop.lastTerm, s.Hard.CurrentTerm)
		}
		inFlight := h.proposed.Term == s.Hard.CurrentTerm && h.proposed.Index > s.Commit
		h.world.reachIf(inFlight, markPipelined)
		h.proposed = raft.Position{Index: s.LastIndex + 1, Term: s.Hard.CurrentTerm}
	}
	return err
}

func (h *server) carryOut(fx *host.Effects) {
	for i := range fx.Send {
		h.sendRaft(&fx.Send[i])
	}
	for i := range fx.Forward {
		h.checkReadAnswer(fx.Forward[i])
		h.send(fx.Forward[i].To, wire.Message{Peer: fx.Forward[i].Body})
	}
	if s := h.world.story; s != nil {
		s.watch(fx.Append.Entries)
	}
	if h.writer.Push(fx) {
		h.idle = idleness{}
		h.startWrite()
	}
	if fx.ForApplier() {
		h.applier.queue = append(h.applier.queue, *fx)
		h.idle = idleness{}
		h.startApply()
	}
	h.ship(fx)
	h.operate(fx)
	h.answer(fx)
}

func (h *server) answer(fx *host.Effects) {
	for i := range fx.Answers {
		h.world.clients.onAnswer(h, fx.Answers[i].Ticket, &fx.Answers[i].Result)
	}
	for i := range fx.ReadAnswers {
		h.world.clients.onRead(h, fx.ReadAnswers[i].Ticket, &fx.ReadAnswers[i].Result)
	}
}

// abandon answers all callers, as a process does that ends by itself.
func (h *server) abandon() {
	if h.node == nil || h.paused || h.dying {
		return
	}
	now := h.clock()
	h.node.Abandon(now, &h.events)
	h.events.Empty()
	h.ready(now, h.answer)
	h.world.check.observe(h)
}

func (h *server) sendRaft(m *raft.Message) {
	h.world.check.leaves(h, m)
	h.send(m.To, wire.Message{Raft: h.vaguer(m)})
}

// send puts a message on the connection to a peer; without one it is lost.
func (h *server) send(to raft.NodeID, m wire.Message) {
	if to == h.id || to == 0 {
		h.fail("Addressing", "sends a message to the invalid destination n%d", to)
	}
	c := h.contact(to).out
	if c == nil {
		return
	}
	if m.Raft != nil {
		c.checkWaste(m.Raft)
	}
	p := packet{
		conn: c, body: wire.EncodeMessage(make([]byte, 0, 128), m), // most are short
		isBulk: c.hasEntries && wire.IsBulk(m),
	}
	if h.world.narrow.step != narrowOff {
		h.world.sayNarrow(p, m)
		return
	}
	h.recordForward(m.Peer)
	h.world.say(p)
	h.remember(p, m.Peer)
}

// transfer asks a leader to hand over, which is void if it leads no more or hands over already.
func (h *server) transfer(to raft.NodeID) {
	h.events.Calls = append(h.events.Calls, func() { _ = h.replica.Engine().Transfer(to) })
	h.wake()
}

// hurry asks the core for a change at once, as no node does: whether it is its turn, whether this
// leader has committed anything. The core refuses, or nothing goes wrong.
func (h *server) hurry(q api.AdminRequest) {
	h.events.Calls = append(h.events.Calls, func() {
		w := h.world
		w.check.wished(&q)
		s := h.core.Status()
		full := slices.DeleteFunc(slices.Clone(s.Members.Learners), func(id raft.NodeID) bool {
			return h.hasSpace(w.check.directory(w.check.inForce(&h.record.handed), id))
		})
		next, _ := members.Decide(q, &members.Facts{
			Raft: s, Peers: membership.Guarded(h.withMembership).Peers(),
			QuietTicks: w.plan.raft.ElectionTicks, Applied: s.Members.Learners,
			Full: full, Required: s.Commit,
		})
		if next == nil {
			return
		}
		refused := h.replica.Engine().Reconfigure(*next)
		w.reachIf(refused == raft.ErrTermNotCommitted, markTooEarly)
		w.reachIf(refused == raft.ErrChangePending, markPending)
	})
}
