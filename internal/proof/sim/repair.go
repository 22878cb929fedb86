package sim

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// safeRepair is the property that a node is quarantined only for damage, and then changes no file
// until its removal is committed. Also, a repair never removes a member that is connected to the
// leader.
const safeRepair = "Safe Repair"

// selfRepairs reports whether this start has --self-repair. Three seeds in four use it; in the
// others an operator deals with damage. A node that starts on an old copy of its directory never
// has the flag. The true directory returns soon, so the copy must not get it replaced.
func (h *server) selfRepairs() bool {
	return h.world.plan.selfRepair && !h.record.rolledBack
}

// newIdentity returns the identity that an empty directory gets.
func (h *server) newIdentity() storage.Identity {
	w := h.world
	return storage.Identity{
		Node: h.configuredID(), Engine: w.Options.Engine.Name, Incarnation: w.incarnation(),
	}
}

// takeStep carries out a step of a start or a repair.
func (h *server) takeStep(step *membership.Step) {
	w, dir := h.world, h.mem.Dir()
	switch {
	case step.Check:
		found, err := storage.Precheck(dir)
		if !h.failed("check the directory", err) {
			h.withMembership(func(m *membership.Membership) { m.Checked(found) })
		}
	case step.Probe != nil:
		h.askLater(*step.Probe)
	case step.Open:
		opened, err := storage.Start(dir, h.newIdentity(), false)
		h.onStarted("open the identity", opened, err)
	case step.Reset != nil:
		h.onDisk(w.random.spread(w.plan.writeMean), func() { h.reset(*step.Reset) })
	case step.Finish:
		w.reach(markSelfRepaired)
		h.record.repairEnded = true
		w.trace.line(h, "has repaired itself")
		h.onDisk(0, func() { h.failed("end the repair", storage.EndRepair(h.mem.Dir())) })
	default:
		h.failed("open the store", step.Stop)
	}
}

// reset empties the directory for a repair. Power may be lost at any of its disk operations.
func (h *server) reset(r storage.Repair) {
	w := h.world
	if !w.check.latest().Dismissed(uint64(h.id), h.identity.Incarnation) {
		h.fail(safeRepair, "discards its files, although its removal is not committed")
	}
	w.trace.line(h, "moves its damaged files aside")
	h.record.discarded = true
	if !w.healing && w.random.below(3) == 0 && w.strikes(faultNames[faultDiskOp]) {
		h.crashAt = h.changes + 1 + uint64(w.random.below(30))
	}
	opened, err := storage.BeginRepair(h.mem.Dir(), r, h.newIdentity())
	w.reachIf(h.dying, markRepairCrash)
	h.onStarted("begin the repair", opened, err)
}

func (h *server) onStarted(what string, opened storage.Startup, err error) {
	if !h.failed(what, err) {
		h.adopt(opened)
		h.withMembership(func(m *membership.Membership) { m.Started(opened) })
	}
}

// isAtRecordedAddress reports whether the roster has this machine's address for its node ID.
func (h *server) isAtRecordedAddress() bool {
	roster := h.world.check.latest().Roster
	held, _ := roster.Holder(uint64(h.id))
	return cmp.Or(roster.Newest(uint64(h.id)).Peer, held.Peer) == h.address
}

// adopt records the identity that a start has found. After a repair, the checker treats the
// directory as a new one.
func (h *server) adopt(opened storage.Startup) {
	id := opened.Identity
	if r := h.record; r.discarded && r.incarnation != id.Incarnation {
		h.record, h.disks.copy = &record{node: h.id, repaired: true}, nil
	}
	h.identity = id
	// Skip a directory that has yet to pass storage.Precheck. It may be an older copy, which the node
	// will refuse.
	if !opened.Unchecked {
		h.world.check.identity(h)
	}
}

// noteQuarantine checks a node that has just been quarantined.
func (h *server) noteQuarantine() {
	w, r := h.world, h.record
	if h.quarantined || !h.membership.Quarantined() {
		h.quarantined = h.membership.Quarantined()
		return
	}
	h.quarantined, r.quarantined = true, true
	w.reach(markQuarantined)
	w.trace.line(h, "is quarantined: %s", h.membership.Obstacle())
	if r.rot == nil && !r.damaged && r.short.Index == 0 &&
		!w.check.latest().Dismissed(uint64(h.id), r.incarnation) {
		h.fail(safeRepair, "is quarantined, although its data directory is intact")
	}
	if r.rot != nil && !r.rot.foreseen && w.random.below(4) == 0 {
		r.rot.refused, r.rot.foreseen = true, true
		w.disturb(w.random.spread(second), func() { // an operator may step in before the repair
			if h.quarantined && h.record == r && !r.discarded {
				h.crash(lifeKilled)
				w.seeTo(h)
			}
		})
	}
}

// isRepairing reports whether a member is out of the cluster because of damage, or is waiting to be
// admitted again.
func (h *server) isRepairing() bool {
	f := h.world.check.latest()
	damaged := h.record.rot != nil && !f.Dismissed(uint64(h.id), h.record.incarnation)
	return damaged || f.Roster.Vacant(uint64(h.id)) && (h.quarantined || h.record.repaired)
}

// mayChange fails the run if a quarantined node changes a file before it has begun to discard its
// directory. A sync is allowed.
func (h *server) mayChange(op simdisk.Op) {
	if h.quarantined && !h.record.discarded && op.Kind != simdisk.OpDatasync {
		h.fail(safeRepair, "changes a file while it is quarantined: %v", op)
	}
}

// repeatRepair delivers a repair request again and again, long after it was sent.
func (h *server) repeatRepair(hello wire.Hello) {
	w := h.world
	if hello.Features&wire.FeatureRepair == 0 || w.random.below(8) == 0 {
		return
	}
	w.disturb(w.random.spread(3*second), func() {
		h.repeatRepair(hello)
		if peer := pick(&w.random, w.hosts...); peer.up && !peer.paused {
			w.reach(markRepairRepeated)
			peer.letIn(hello, func(wire.HelloReply) {})
		}
	})
}

// keepsDamage reports whether a damaged directory is left to self-repair after the last fault. That
// requires that the undamaged nodes form a majority, and that the directory's identity file and
// repair file are intact. A repair that has begun always continues.
func (h *server) keepsDamage() bool {
	w, r := h.world, h.record
	if r.discarded {
		return true
	}
	hitsIdentity := func(p disk.Place) bool {
		return p.File == "identity" || p.File == storage.RepairName
	}
	if !h.selfRepairs() || r.rot == nil || slices.ContainsFunc(r.rot.places, hitsIdentity) {
		return false
	}
	return every(w.inForceAt(w.hosts), func(f *configuration) bool {
		return w.check.agree(f, func(other *record) bool {
			return other.rot == nil && slices.ContainsFunc(w.hosts, func(peer *server) bool {
				return peer.record == other && !peer.quarantined
			})
		})
	})
}

// unasked reports whether the member held was admitted after any operator's request to replace its
// node ID.
func (c *checker) unasked(held members.Entry) bool {
	asked, ever := c.replaces[held.Node]
	return !ever || asked < c.admitted[held.Incarnation]
}

// sparesConnected checks a configuration that the leader h appends: a repair must not remove a
// member that is connected to h.
func (c *checker) sparesConnected(h *server, f *configuration) {
	before := c.inForce(&h.record.handed)
	for _, id := range before.All() {
		held, _ := before.Roster.Holder(uint64(id))
		p := h.contact(id)
		if p.hello.Cluster == "" && c.mayBeTakenOver(before, held) {
			continue // the connection dates from before this founder began to join
		}
		if f.Roster.Vacant(held.Node) && !before.Roster.Vacant(held.Node) && c.unasked(held) &&
			p.in != nil && p.out != nil && p.hello.Incarnation == held.Incarnation {
			h.fail(safeRepair, "replaces n%d for a repair, although it is connected", id)
		}
	}
}
