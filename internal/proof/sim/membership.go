package sim

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// memberClock is what a leader measures its members with.
func (h *server) memberClock() members.Clock {
	ticks := h.world.plan.raft.ElectionTicks
	return members.Clock{Election: uint64(ticks) * 10, Quiet: ticks}
}

// newMembership is how a process begins that finds this identity in its directory.
func (h *server) newMembership(opened storage.Startup) *membership.Membership {
	w := h.world
	c := membership.Config{
		Hello:      wire.Hello{Peer: h.address, Knows: h.knows, Life: h.life()},
		Random:     uint32(mix(w.Options.Seed, h.life())),
		ElectionMs: h.memberClock().Election,
	}
	c.SkipsLineup = !w.comparesLineups()
	h.addList(&c, opened.Identity.Cluster != "")
	c.Hello.NonVoter = h.drawNonVoter(opened)
	for _, m := range h.seeds {
		if m != h {
			c.Join = append(c.Join, m.address)
		}
	}
	h.addNaming(&c)
	h.addFounding(&c)
	return membership.New(opened, c)
}

// life returns the number by which a process differs from all others.
func (h *server) life() uint64 { return uint64(h.index)<<16 + uint64(h.boot) }

// withMembership runs f on this node's membership, and carries out what follows.
func (h *server) withMembership(f func(*membership.Membership)) {
	w := h.world
	if !h.looping {
		h.idle = idleness{}
	}
	f(h.membership)
	w.check.announces(h)
	fx := h.membership.Effects()
	h.noteQuarantine()
	for _, id := range fx.HangUp {
		p := h.contact(id)
		p.in, p.out = nil, nil
		h.redial(p, 0)
		h.checkConnected(p)
	}
	if fx.Dial != nil {
		h.dial(fx.Dial)
	}
	for _, inquiry := range fx.Inquire {
		h.inquire(inquiry)
	}
	if fx.WakeMs > 0 {
		h.wakeMembership(fx.WakeMs)
	}
	if fx.Save != nil {
		h.saves = fx.Save
		w.after(w.random.spread(w.plan.writeMean), h, h.onIdentity)
	}
	if fx.Join != nil {
		h.joins = true
		h.refreshDNS()
		h.askLater(*fx.Join)
	}
	if fx.Leave {
		w.after(0, h, h.halt)
	}
	if fx.Open {
		h.open()
	}
	if fx.Step != nil {
		h.takeStep(fx.Step)
	}
}

// wakeMembership carries out membership.Effects.WakeMs.
func (h *server) wakeMembership(afterMs uint64) {
	h.world.after(h.local(int64(afterMs)*ms), h, func() {
		h.withMembership(func(m *membership.Membership) { m.Woken(h.clock()) })
	})
}

const savesIdentity = "save the identity"

// onIdentity makes an identity durable.
func (h *server) onIdentity() {
	w, id := h.world, *h.saves
	if h.failed(savesIdentity, storage.SaveIdentity(h.mem.Dir(), id)) {
		return
	}
	if id.Cluster == "" {
		w.trace.line(h, "pledges its incarnation")
		w.reachIf(id.Founders() != nil, markListStored)
		h.identity, h.saves = id, nil
		h.withMembership((*membership.Membership).Saved)
		return
	}
	switch {
	case id.Removed != "":
		h.record.removed, h.record.lastTerm = w.now, h.seen.status.Hard.CurrentTerm
		w.reach(markRemoved)
		w.trace.line(h, "knows that it was removed")
	case id.Admitted > 0:
		w.reach(markAdmitted)
		if h.replaces != 0 {
			w.reach(h.replaces)
		}
		w.trace.line(h, "joins the cluster")
	default:
		w.trace.line(h, "formed cluster %s", id.Cluster[:8])
	}
	if id.Removed == "" {
		w.beforeStart(h) // it meets everybody anew
	}
	h.identity, h.saves = id, nil
	w.assign(h.record, raft.NodeID(id.Node))
	w.check.identity(h)
	h.withMembership((*membership.Membership).Saved)
}

// halt ends the part in the cluster of a process whose directory was removed. Whoever waits is
// answered.
func (h *server) halt() {
	h.world.trace.line(h, "leaves the cluster")
	h.abandon()
	h.part = part{}
	h.boot++ // what it had begun does not go on
}

const joinTimeout = 6 * second // of one who is asked

func (h *server) askLater(q membership.JoinAttempt) {
	h.world.after(h.local(int64(q.AfterMs)*ms), h, func() {
		h.ask(q.Address, cmp.Or(int64(q.TimeoutMs)*ms, joinTimeout))
	})
}

// ask asks whoever is at an address to let this node into the cluster.
func (h *server) ask(address string, timeout int64) {
	if address == "" {
		h.withMembership(func(m *membership.Membership) { m.JoinAnswered("", nil) })
		return
	}
	if h.world.addresses[address] == nil {
		timeout = min(timeout, 2*second) // the dial times out
	}
	c := &conn{from: h, hello: h.hello(0)}
	c.hello.Features |= wire.FeatureJoin
	h.repeatRepair(c.hello)
	h.presents(c, address, h.local(timeout), func(r *wire.HelloReply) {
		told := func(m *membership.Membership) { m.JoinAnswered(address, r) }
		if r == nil {
			h.withMembership(told)
			return
		}
		h.judged(h.contact(raft.NodeID(r.Hello.Node)), r.Code, told)
	})
}

// letIn answers a directory that asks to be let in: it carries the question to the leader.
func (h *server) letIn(hello wire.Hello, answer func(wire.HelloReply)) {
	if hello.Node == h.identity.Node && hello.Node != 0 {
		answer(wire.HelloReply{Code: wire.HelloWrongNode, Detail: "this is that node too"})
		return
	}
	q, verdict := h.membership.JoinRequest(hello)
	if verdict.Code != wire.HelloOK {
		answer(verdict)
		return
	}
	timeoutMs := uint64((joinTimeout - second) / ms)
	if q.Op == api.AdminRepair {
		timeoutMs = membership.RepairTimeoutMs
	}
	h.administer(q, timeoutMs, func(r api.AdminReply) {
		answer(h.membership.JoinReply(hello, r))
	})
}
