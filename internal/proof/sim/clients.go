package sim

import (
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// clients are everybody who uses the cluster. Each has one operation under way; those with a key
// repeat theirs through any node until they know its outcome, those without never repeat what
// may have happened, except by its request ID (retries.go).
type clients struct {
	world     *world
	random    random
	all       []client
	names     []string // of what they use; for what has the last one they wait, if they ever do
	ops       []operation
	attempts  []attempt
	tickets   map[api.RequestID]int // the newest attempt of each name
	silent    int64                 // nothing is asked before
	floor     uint64                // what a read that starts now must reflect
	acked     int
	overQuota int // attempts that the log has refused for the quota
	waitedOut int // blocking requests whose wait has run out
	values    uint64

	sessions []*clientSession // of each group of clients
	freed    []string         // keys that may be used anew
	slots    []slot           // that are free
	crowded  *server          // where clients waited last: most others wait there too
	turn     earlyTurn        // of the node whose loop is running

	// The entry that was committed last when somebody was told that a request never can take effect.
	promised map[api.RequestID]uint64
}

type client struct {
	op       int // index into ops; -1: idle
	ticket   replica.Ticket
	waiting  bool
	turn     uint64 // plans of earlier turns are void
	tries    int
	curious  int     // it asks about this attempt next; 0: about none
	through  *server // and does so there; nil: anywhere
	scripted bool    // a scenario's: it does nothing by itself
}

// operation is what a client wants to happen once.
type operation struct {
	client  int
	command []byte // or the query of a read
	read    bool
	stale   bool
	redis   bool   // it is an operation of the Redis protocol
	trial   uint64 // see workload.Request.TrialReply
	stack   int
	waits   bool // until there is something for it
	kind    api.RequestKind
	key     string
	scope   string         // of its key; "" without a token
	slot    slot           // whose key it is
	session *clientSession // in which it is numbered, or which it opens, keeps or closes
	seq     uint64         // its number; 0: in none
	early   uint64         // so much more is acknowledged than is known
	about   *api.RequestID // it asks about that request, or settles it
	moved   bool           // it began without a token, and is retried with one
	byID    bool           // it began without a key, and is retried with its request ID as one
	shared  bool           // another operation has its key or number too
	freed   bool           // its stored reply is dropped, or will be

	began   int64
	ended   int64
	floor   uint64      // acknowledged when it began
	open    int         // attempts whose outcome nobody was told
	done    *api.Result // of its execution in the log
	outcome api.Outcome // that the client knows; 0: under way
	code    api.Code    // why it was refused last
	result  api.Result  // what the client was told; of a read the reply alone
}

// possible says whether the operation may take effect, or has.
func (op *operation) possible() bool { return op.open > 0 || op.done != nil }

// attempt is one request handed to one node.
type attempt struct {
	op        int
	node      int
	boot      uint32
	began     int64
	due       int64 // µs of its node's clock
	timeoutMs uint64
	floor     uint64
	options   api.ReadOptions // of a read
	needsTime bool            // its result must have the leader's time, at any node
	shown     int64           // when a stale read was let go
	identity  api.Identity
	named     api.RequestID // what its node called it last
	waits     bool          // for something, if it must
	class     uint8         // api.Wait.Class
	group     string        // api.Wait.Group
	pausable  bool          // api.Wait.Pausable
	strict    *api.Wait     // how it waits, if it is an application's
	slept     bool          // it was seen asleep in a wait queue
	takenAt   uint64        // ms of its node's clock
	taken     bool          // its node has it
	answered  bool
	outcome   api.Outcome

	wait  api.Wait // how it waits, if it is a request of the store that may block
	early earlyRecord

	mayWait, mustWait bool // what it asks about, at the node that was asked
}

func newClients(w *world) clients {
	c := clients{
		world: w, random: w.random.fork(), tickets: map[api.RequestID]int{},
		promised: map[api.RequestID]uint64{},
	}
	for i := range w.plan.groups {
		c.sessions = append(c.sessions, newClientSession(i))
	}
	for range w.plan.clients {
		c.all = append(c.all, client{op: -1})
	}
	for i := range w.plan.stacks {
		c.names = append(c.names, "s"+strconv.Itoa(i+1))
	}
	if w.plan.waits > 0 {
		c.names = append(c.names, "queue")
	}
	return c
}

func (c *clients) start() {
	for i := range c.all {
		c.plan(i, c.random.between(0, second))
	}
}

func (c *clients) plan(i int, delay int64) {
	x := &c.all[i]
	x.turn++
	turn := x.turn
	c.world.always(delay, func() { c.onTurn(i, turn) })
}

// onTurn lets a client begin an operation, or repeat the one it has.
func (c *clients) onTurn(i int, turn uint64) {
	x := &c.all[i]
	if x.turn != turn || x.waiting || x.scripted {
		return
	}
	w, r := c.world, &c.random
	switch {
	case w.now < c.silent:
		c.plan(i, c.silent-w.now+r.spread(w.plan.thinkMean))
		return
	case x.op < 0 && c.world.phase >= phaseQuiet:
		return
	case x.op < 0:
		c.begin(i)
	}
	op := &c.ops[x.op]
	if c.givesUp(op, x) {
		c.end(i)
		return
	}
	h := c.choose()
	joinsCrowd := op.waits || w.plan.idleWorkers && op.stack == w.plan.stacks
	if joinsCrowd && c.crowded != nil && r.below(4) > 0 {
		h = c.crowded
	}
	if x.through != nil {
		h, x.through = x.through, nil
	}
	if h.ill {
		c.plan(i, ms)
		return
	}
	x.tries++
	if h.up && !h.paused && r.below(32) == 0 {
		w.check.says(h)
	}
	if !h.up || h.replica == nil { // connection refused, or it says that it takes no part
		w.reachIf(h.up && h.identity.Removed != "", markRemovedTold)
		c.plan(i, r.between(5*ms, 50*ms))
		return
	}
	timeout := pick(r, w.plan.timeoutMs...)
	if w.phase == phaseCore && w.healing {
		// A well node may hear no leader, when an ill one leads by the others: ask another soon.
		timeout = min(timeout, 500)
	}
	c.attempt(i, h, timeout)
}

// choose draws the node to ask: most often one that is a member, as far as anybody knows.
func (c *clients) choose() *server {
	w := c.world
	if w.check.first != nil && (w.healing || c.random.below(8) > 0) {
		if all := w.machinesOf(w.check.latest()); len(all) > 0 {
			return pick(&c.random, all...)
		}
	}
	return pick(&c.random, w.hosts...)
}

// sessionPatience is how long a request in a session is repeated. It could be for ever.
const sessionPatience = 20 * second

// givesUp says whether a client stops trying. A key may be repeated only while its reply is sure
// to be kept, by the fastest clock and with the slowest message.
func (c *clients) givesUp(op *operation, x *client) bool {
	tried := c.world.now - op.began
	switch {
	case op.seq != 0:
		return tried > sessionPatience
	case !op.possible():
		return x.tries > 30
	}
	return op.key == "" || tried > c.world.retentionMs()*ms/8
}

// begin draws an operation.
func (c *clients) begin(i int) {
	p, r, x, op := &c.world.plan, &c.random, &c.all[i], c.newOperation(i)
	switch {
	case (x.curious > 0 || r.chance(p.asks)) && c.ask(&op, x): // about another one
	case r.chance(p.reads):
		op.read, op.stale = true, r.chance(p.stale)
		c.draw(&op)
	default:
		if r.chance(p.waits) {
			op.stack = p.stacks
		}
		c.draw(&op)
		for op.waits && p.isProducer(i) {
			c.draw(&op)
		}
		c.drawList(&op)
		if !(r.chance(p.reuse) && c.reuse(&op)) && !(r.chance(p.inSession) && c.inSession(&op, i)) {
			c.keyed(&op)
		}
		op.waits = op.waits && op.kind == api.MachineCommand
	}
	if c.world.Options.Application != nil {
		op.waits = c.blocks(&op)
	}
	c.add(i, op)
}

func (c *clients) newOperation(i int) operation {
	w := c.world
	return operation{client: i, stack: c.random.below(w.plan.stacks), began: w.now, floor: c.floor}
}

// add gives a client an operation.
func (c *clients) add(i int, op operation) {
	c.ops = append(c.ops, op)
	c.all[i].op, c.all[i].tries = len(c.ops)-1, 0
}

// fresh lets a client write or read through a node, whatever else is quiet.
func (c *clients) fresh(i int, h *server, write bool, timeoutMs uint64) {
	op := c.newOperation(i)
	op.read = !write
	c.draw(&op)
	c.add(i, op)
	c.attempt(i, h, timeoutMs)
}

// value is one that nobody pushed before.
func (c *clients) value() []byte {
	c.values++
	v := strconv.AppendUint([]byte("v"), c.values, 10)
	for n := c.random.below(c.world.plan.valueMax); len(v) < n; {
		v = append(v, '.')
	}
	return v
}

// attempt hands the operation to a node.
func (c *clients) attempt(i int, h *server, timeoutMs uint64) {
	w, x := c.world, &c.all[i]
	op := &c.ops[x.op]
	a := attempt{
		op: x.op, node: h.index, boot: h.boot, began: w.now, floor: c.floor, timeoutMs: timeoutMs,
	}
	ticket := replica.Ticket(len(c.attempts) + 1)
	x.ticket, x.waiting = ticket, true
	if op.read {
		if op.about != nil {
			a.options.Kind = api.RequestQuery
		}
		a.options.Timed = op.redis
		a.needsTime = op.redis && !op.stale
		if op.stale {
			a.options.Consistency = api.Stale
			if c.random.below(2) == 0 {
				a.options.MinIndex = c.floor
			}
			if ticket%3 == 0 {
				a.options.MaxStaleMs = maxStaleMs
			}
		}
		q := host.Read{
			Ticket: ticket, Query: op.command, Options: a.options, Until: h.clock() + a.timeoutMs,
		}
		if op.waits {
			q.Wait = c.wait(ticket, &a)
		}
		h.events.Reads = append(h.events.Reads, q)
	} else {
		// Who asks, so that the truth can tell which attempt the log holds.
		c.giveToken(op, x.tries)
		a.identity = op.identity("a" + strconv.Itoa(int(ticket)))
		if id := a.identity.RequestID(); id != (api.RequestID{}) {
			c.tickets[id] = int(ticket)
		}
		s := host.Write{
			Ticket: ticket, Until: h.clock() + a.timeoutMs,
			Request: api.Request{
				Identity: a.identity, Kind: op.kind, Command: op.command, MaxReply: op.maxReply(ticket),
			},
		}
		if op.waits && c.random.below(8) > 0 { // or it is repeated without
			s.Wait = c.wait(ticket, &a)
		} else { // an application never executes a command that is not ready
			s.Request.Try = w.Options.Application != nil && op.kind == api.MachineCommand
		}
		if w.truth.isStoreCommand(&s.Request) {
			s.Feeds = w.truth.store.Feeds
		}
		op.open++
		c.cancelSoon(op, ticket)
		h.events.Writes = append(h.events.Writes, s)
	}
	a.due = h.watch.now(w.now) + int64(a.timeoutMs)*ms
	c.attempts = append(c.attempts, a)
	w.trace.line(h, "is asked #%d, %v within %d ms", ticket, op, a.timeoutMs)
	w.always(h.local(int64(a.timeoutMs)*ms)+second, func() { c.onTimeout(i, uint64(ticket)) })
	h.wake()
}

// onTimeout ends the wait of a client whose node should have answered by now.
func (c *clients) onTimeout(i int, ticket uint64) {
	w, x := c.world, &c.all[i]
	if !x.waiting || uint64(x.ticket) != ticket {
		return
	}
	a := &c.attempts[ticket-1]
	h := w.hosts[a.node]
	if left := a.due - h.watch.now(w.now); h.boot == a.boot && left > 0 { // its clock has slowed down
		w.always(h.local(left)+second, func() { c.onTimeout(i, ticket) })
		return
	}
	if h.boot == a.boot && h.applier.holdsRead(x.ticket) { // package node times these out itself
		c.onRead(h, x.ticket, &api.ReadResult{Code: api.CodeNoLeader})
		return
	}
	if h.boot == a.boot && h.halted <= a.began && !h.paused {
		h.fail("Deadline", "has not answered ticket %d, %d ms after its timeout of %d ms", ticket,
			(w.now-a.began-h.local(int64(a.timeoutMs)*ms))/ms, a.timeoutMs)
	}
	c.leaves(ticket)
	c.settle(i, api.Unknown)
}

// onCrash tells every client that waits on a node that its connection broke.
func (c *clients) onCrash(h *server) {
	for i := range c.all {
		x := &c.all[i]
		if x.waiting && c.attempts[x.ticket-1].node == h.index {
			c.settle(i, api.Unknown)
		}
	}
}

// waitAt says whether anybody waits for a node's answer.
func (c *clients) waitAt(h *server) bool {
	return slices.ContainsFunc(c.all, func(x client) bool {
		return x.waiting && c.attempts[x.ticket-1].node == h.index
	})
}

// settle ends an attempt and plans what the client does about it.
func (c *clients) settle(i int, outcome api.Outcome) {
	x := &c.all[i]
	op := &c.ops[x.op]
	x.waiting = false
	refused := outcome == api.NotApplied
	switch {
	case outcome == api.Applied:
		op.outcome = outcome
		c.end(i)
	case refused && op.code == api.CodeOverload && c.world.phase == phaseSettle:
		// Another probe may have used up the steps of their entry, or the memory of their node. This
		// one must still get through.
		c.plan(i, c.random.between(20*ms, 200*ms))
	case op.read, x.scripted, !refused && !op.identified(),
		refused && slices.Contains(hopeless, op.code),
		refused && op.code == api.CodeMustWait && c.world.healing && c.world.truth.application != nil,
		refused && op.code == api.CodeNoSpace && c.world.phase == phaseSettle && c.world.hasQuota(),
		refused && (c.random.below(4) == 0 || c.world.phase >= phaseQuiet && x.tries > 3):
		c.end(i)
	default:
		c.plan(i, c.random.between(20*ms, 200*ms))
	}
}

// end closes a client's operation.
func (c *clients) end(i int) {
	x := &c.all[i]
	op := &c.ops[x.op]
	op.ended = c.world.now
	switch {
	case op.outcome == api.Applied:
		c.acked++
	case op.possible():
		op.outcome = api.Unknown
	default:
		op.outcome = api.NotApplied
	}
	if op.slot.name != "" && op.outcome != api.Unknown && op.code != api.CodeReplyForgotten {
		c.slots = append(c.slots, op.slot) // all is known about the last write in it
	}
	if op.session != nil {
		c.endInSession(op)
	}
	if op.outcome == api.Unknown && c.world.plan.asks > 0 && c.random.below(2) == 0 {
		x.curious = int(x.ticket)
	}
	x.op = -1
	c.plan(i, c.random.spread(c.world.plan.thinkMean))
}

// idle says whether no operation is under way, nor waits in the name of a client that is gone.
func (c *clients) idle() bool {
	busy := slices.ContainsFunc(c.all, func(x client) bool { return x.op >= 0 })
	for _, h := range c.world.hosts {
		if h.node != nil {
			h.node.Queued(func(replica.Ticket, api.RequestID, bool) { busy = true })
		}
	}
	return !busy
}
