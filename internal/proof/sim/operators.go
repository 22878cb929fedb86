package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// operators are people who change the membership, at bad moments, several at once, and through
// nodes that may be anything.
type operators struct {
	world  *world
	random random
	size   int // they like the cluster to have about so many members
}

func (o *operators) start() {
	w := o.world
	o.size = pick(&o.random, w.plan.nodes, w.plan.nodes, 2) // of two, each is needed
	if w.plan.churn > 0 {
		w.disturb(o.random.spread(w.plan.churn), w.onChurn)
		if w.hasNames() {
			o.replaceNamed(&random{w.Options.Seed << 33})
		}
	}
	for _, h := range w.hosts {
		if w.plan.every[faultSetBack] > 0 {
			w.disturb(w.random.spread(copyEvery), h.copies)
		}
	}
}

// onChurn lets somebody want something.
func (w *world) onChurn() {
	o := &w.operators
	w.disturb(o.random.spread(w.plan.churn), w.onChurn)
	if !w.founded() || !w.strikes(churn) {
		return
	}
	o.act()
	if o.random.below(4) == 0 {
		o.act() // at the same moment
	}
}

// founded says whether the first start is over everywhere: a founding node that has not met all the
// others yet never can once one of them is gone.
func (w *world) founded() bool {
	return w.careless.doubles == nil && every(w.hosts[:w.plan.nodes], func(h *server) bool {
		return h.record.cluster != "" || h.disks.shelf != nil || slices.Contains(w.careless.surplus, h)
	})
}

// onElected lets somebody ask a leader before it has committed anything.
func (o *operators) onElected(h *server) {
	w := o.world
	if !w.healing && w.plan.churn > 0 && w.founded() && o.random.below(3) == 0 && w.strikes(churn) {
		o.hurry(h)
		// Most other changes are refused anyway, because this leader has heard nobody yet.
		h.hurry(api.AdminRequest{Op: api.AdminAdd, Node: uint64(w.nextNumber())})
	}
}

// hurry asks a leader's core for two changes at once.
func (o *operators) hurry(h *server) {
	h.hurry(o.wish())
	h.hurry(o.wish())
}

// wish is a request about some member, or about whoever was one.
func (o *operators) wish() api.AdminRequest {
	r, f := &o.random, o.world.check.latest()
	q := api.AdminRequest{Node: uint64(pick(r, f.All()...))}
	if l := o.world.leader(); l != nil && r.below(3) == 0 {
		q.Node = uint64(l.id)
	}
	switch n := r.below(10); {
	case n < 5:
		q.Op = api.AdminRemove
	case n < 8:
		q.Op = api.AdminReplace
	default:
		q.Op = api.AdminPromote
		if len(f.Learners) > 0 {
			q.Node = uint64(pick(r, f.Learners...))
		}
	}
	return q
}

// act does one thing that operators do.
func (o *operators) act() {
	r, w, q := &o.random, o.world, o.wish()
	size, n := len(w.check.latest().All()), r.below(100)
	switch {
	case size < o.size && n < 60, size <= o.size/2 && n < 85, size < nodesMax && n < 15:
		o.add(w.nextNumber())
		if r.below(5) == 0 {
			o.add(w.nextNumber())
		}
		return
	case w.leader() != nil && r.chance(w.plan.removesLeader):
		w.leader().asked(api.AdminRequest{Op: api.AdminRemove, Node: uint64(w.leader().id)}, 3000)
		return
	case n < 30:
		o.replace()
		return
	case n < 40:
		o.again()
		return
	case n < 50:
		if l := w.leader(); l != nil {
			o.hurry(l)
		}
		return
	case n < 60:
		q.Op, q.Node = api.AdminTransfer, pick(r, 0, q.Node)
	case n < 70:
		q.Op, q.Node = api.AdminAdd, uint64(w.nextNumber())
	case n < 75:
		q.Op = api.AdminList
	case size > o.size:
		q.Op = api.AdminRemove
	}
	o.ask(q)
}

// nextNumber is one that no machine has had.
func (w *world) nextNumber() (n raft.NodeID) {
	for _, h := range w.hosts {
		n = max(n, h.id)
	}
	return n + 1
}

// add starts a machine with --join.
func (o *operators) add(id raft.NodeID) *server {
	w := o.world
	alive := 0
	for _, h := range w.hosts {
		if !h.gone && h.identity.Removed == "" {
			alive++
		}
	}
	if len(w.hosts) == hostsMax || alive > nodesMax {
		return nil
	}
	h := w.newHost(id)
	left := func(*server) bool { return o.random.below(3) == 0 }
	h.seeds = slices.DeleteFunc(w.machinesOf(w.check.latest()), left)
	if len(h.seeds) == 0 {
		h.seeds = []*server{w.hosts[o.random.below(h.index)]}
	}
	w.trace.line(h, "a new machine")
	h.mayGetSmallDisk()
	w.after(o.random.between(0, 100*ms), h, h.restart)
	if h.naming.waits {
		o.addWaiting(h)
	}
	return h
}

// replace loses a member's machine, or its directory, or nothing, and asks for another in its
// place.
func (o *operators) replace() {
	w, r := o.world, &o.random
	all := w.machinesOf(w.check.latest())
	if len(all) < 2 {
		return
	}
	h := pick(r, all...)
	if l := w.leader(); l != nil && r.below(4) == 0 {
		h = l
	}
	if h.disks.shelf != nil {
		return
	}
	switch r.below(4) {
	case 0: // nothing is wrong with it; another one comes beside it
		o.add(h.id)
	case 1, 2: // it is gone for ever, as far as anybody knows
		if next := o.add(h.id); next != nil {
			w.trace.line(h, "is lost permanently")
			h.gone, next.replaces = true, markReplacedDead
			h.crash(lifePower)
		}
	case 3:
		w.wipe(h)
		h.replaces = markReplacedWiped
	}
	for range 1 + r.below(2) { // somebody else may have noticed as well
		o.ask(api.AdminRequest{Op: api.AdminReplace, Node: uint64(h.id)})
	}
}

// again asks once more to replace whoever's machine is gone or wiped, and starts removed
// directories again, as if nothing had been.
func (o *operators) again() {
	for _, h := range o.world.hosts {
		switch {
		case h.gone || h.disks.shelf != nil && !h.record.rolledBack:
			o.ask(api.AdminRequest{Op: api.AdminReplace, Node: uint64(h.id)})
		case h.up && h.identity.Removed != "" && o.random.below(2) == 0:
			h.crash(lifeKilled)
		}
	}
}

// removeAbandoned removes the member of a directory whose machine an operator has added anew, under
// another name and ID. That member never returns, and a cluster removes no member by itself.
func (o *operators) removeAbandoned(r *record) {
	w := o.world
	w.always(second, func() {
		f := w.check.latest()
		if !members.IsMember(f.Members, uint64(r.node)) || w.check.directory(f, r.node) != r {
			return
		}
		if l := w.leader(); l != nil && w.healing {
			l.asked(api.AdminRequest{Op: api.AdminRemove, Node: uint64(r.node)}, 1000)
		}
		o.removeAbandoned(r)
	})
}

// ask puts a request to some node, most often one that is a member.
func (o *operators) ask(q api.AdminRequest) {
	w := o.world
	if h := pick(&o.random, w.hosts...); h.up {
		h.asked(q, uint64(pick(&o.random, 500, 3000, 10_000)))
	}
}

// asked puts an operator's request to this node. The checker gets the answer, and so does the
// returned reply, which is zero until then.
func (h *server) asked(q api.AdminRequest, timeoutMs uint64) *api.AdminReply {
	w := h.world
	w.trace.line(h, "is asked by an operator to %s n%d", q.Op, q.Node)
	a := answered{
		by: h, request: q, elected: len(w.check.leaders), term: h.seen.status.Hard.CurrentTerm,
	}
	if f := w.check.latest(); f != nil {
		a.holder, _ = f.Roster.Holder(q.Node)
	}
	h.administer(q, timeoutMs, func(r api.AdminReply) {
		w.trace.line(h, "answers to %s n%d: %s %s %s", q.Op, q.Node, outcomes[r.Outcome], r.Code,
			r.Detail)
		a.reply = r
		w.always(0, func() { w.check.told(&a) }) // what is committed by now is known then
	})
	return &a.reply
}

// answered is what an operator was told.
type answered struct {
	by      *server
	request api.AdminRequest
	reply   api.AdminReply
	elected int           // terms that had a leader when it was asked
	term    raft.Term     // of the node that was asked, by then
	holder  members.Entry // of the request's node ID, by then
}

// told checks what an operator is told: with the entry that is named, it is so.
func (c *checker) told(a *answered) {
	q, r, wrong := &a.request, &a.reply, ""
	if r.Code != "" {
		return
	}
	if q.Op == api.AdminAdd && q.Node == 0 {
		q.Node = r.Node
	}
	f, at := c.configAt(raft.Index(r.Index)), r.Index > 0 && q.Node != 0
	member := members.IsMember(f.Members, q.Node)
	_, named := f.Roster.Find(q.Node, q.Incarnation)
	held, _ := f.Roster.Holder(q.Node)
	switch {
	case q.Op == api.AdminTransfer && q.Node != 0 && !c.ledSince(a):
		wrong = "no election has happened since the request, and the target was never leader"
	case r.Index > uint64(len(c.committed)):
		wrong = "that entry is not committed"
	case at && member && q.Op == api.AdminRemove:
		wrong = "it is a member there"
	case at && member && q.Op == api.AdminReplace && held.Generation == 0 && !f.Roster.Vacant(q.Node):
		wrong = "its first directory is a member there"
	case at && member && q.Op == api.AdminReplace && held.Incarnation == a.holder.Incarnation:
		wrong = "the directory that it had at the request is still a member there"
	case at && q.Op == api.AdminPromote && !f.IsVoter(raft.NodeID(q.Node)):
		wrong = "it is not a voter there"
	case at && q.Op == api.AdminJoin && !(named && member):
		wrong = "it is not a member there"
	case at && q.Op == api.AdminAdd && !member && !f.Roster.Vacant(q.Node):
		wrong = "its node ID is not vacant"
	default:
		return
	}
	a.by.fail(toldMembers, "reports that %s of n%d is done at entry %d, but %s", q.Op, q.Node, r.Index,
		wrong)
}

// ledSince says whether somebody was elected since a transfer was asked for, or before and the node
// that was asked had not heard of it, or whether the one that was to lead has led before.
func (c *checker) ledSince(a *answered) bool {
	led := len(c.leaders) > a.elected
	for term, o := range c.leaders {
		led = led || term > a.term || c.world.hosts[o.machine].id == raft.NodeID(a.request.Node)
	}
	return led
}

// administer puts an operator's request to this node. answer is called once, unless this process
// ends.
func (h *server) administer(q api.AdminRequest, timeoutMs uint64, answer func(api.AdminReply)) {
	h.world.check.wished(&q)
	switch {
	case h.identity.Removed != "":
		answer(members.Refuse(api.CodeQuarantined, "%s", h.identity.Removed).Reply())
	case h.replica == nil:
		answer(members.Refuse(api.CodeBootstrapping, "this node has not joined a cluster yet").Reply())
	default:
		h.idle = idleness{} // on a real node, this call is an event
		h.node.Administer(q, timeoutMs, func(r api.AdminReply) {
			h.world.reachIf(r.Code == api.CodeUnsafeChange, markUnsafe)
			answer(r)
		})
		h.wake()
	}
}

// operate does for operators what the loop cannot do itself.
func (h *server) operate(fx *host.Effects) {
	w := h.world
	for _, f := range fx.Background {
		w.after(2*(w.plan.delayMin+w.random.spread(w.plan.delayMean)), h, func() {
			h.events.Calls = append(h.events.Calls, f())
			h.wake()
		})
	}
}

// reaches tries an address, for which a connection must get there and back.
func (h *server) reaches(address string, _ uint64) bool {
	w := h.world
	peer := w.addresses[address]
	if peer != nil && peer.up && !w.net.cut[h.index][peer.index] && !w.net.cut[peer.index][h.index] {
		return true
	}
	w.reach(markUnreachable)
	return false
}

// identifies asks the node at an address who it is.
func (h *server) identifies(address string, timeoutMs uint64) host.Probe {
	if !h.reaches(address, timeoutMs) {
		return host.Probe{}
	}
	peer := h.world.addresses[address]
	peer.record.added = true
	hello := peer.hello(0)
	return host.Probe{
		Connected: true, Hello: travels(h.world, hello, wire.EncodeHello, wire.DecodeHello),
	}
}
