package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// People copy a machine whose node has no cluster yet, as they do to make an image. All machines
// from that image start with the same data directory, and must never act as one member. The
// property Identity checks that: no two directories become members under one incarnation.

var (
	markJoinerCopied  = newMark("joiner copied")        // a joiner, before or during its join
	markFounderCopied = newMark("founder copied")       // before its cluster had formed
	markTakenOver     = newMark("admission taken over") // by a restarted or copied joiner
)

// maxImages bounds how many copies of data directories a run makes, because each copy is a further
// machine.
const maxImages = 3

// images holds the state of a run's copies of data directories.
type images struct {
	random random // separate, so that it does not shift the seed's other random draws
	made   int
	// founder is the ID of the only founder whose directory may be copied. If all founders but one
	// were copied, the copies would form a second cluster with the remaining founder once that is
	// wiped.
	founder raft.NodeID
	wiped   raft.NodeID // the one other founder wiped after the copy was made, or 0
}

// mayWipe reports whether a machine may be wiped. Once a founder has been copied, only one of the
// other founders may ever be wiped, and mayWipe records which. With more, the copy could form a
// second cluster: it remembers each wiped founder that it meets, even if they are wiped one after
// another.
func (x *images) mayWipe(h *server) bool {
	if x.founder == 0 || h.listed == nil || h.id == x.founder {
		return true
	}
	x.wiped = cmp.Or(x.wiped, h.id)
	return x.wiped == h.id
}

// planImage may schedule a copy of the data directory of a process that has just started and has no
// cluster. It may also schedule a kill of that process during its join. The copy, or the restarted
// node, can then find that the killed process has already been admitted.
func (h *server) planImage() {
	w, r := h.world, &h.world.images.random
	if w.story != nil || w.healing || w.plan.churn == 0 || h.identity.Cluster != "" {
		return
	}
	joinTakes := 4*(w.plan.delayMin+w.plan.delayMean) + 2*w.plan.writeMean
	if r.below(4) == 0 {
		w.after(pick(r, 0, r.spread(joinTakes), r.spread(second)), h, h.makeImage)
	}
	if r.below(4) == 0 && h.listed == nil {
		w.after(r.spread(joinTakes), h, func() {
			if !w.healing && h.identity.Cluster == "" {
				w.strike(faultKill, h)
			}
		})
	}
}

// makeImage copies the directory of a machine that is not a member, and starts another machine with
// the copy later.
func (h *server) makeImage() {
	w, r := h.world, &h.world.images.random
	isFounder := h.listed != nil
	isOnlyFounder := len(h.listed) >= 3 && cmp.Or(w.images.founder, h.id) == h.id
	if h.identity.Cluster != "" || w.images.made == maxImages || isFounder && !isOnlyFounder ||
		h.isRival() || w.healing || !w.strikes(churn) {
		return
	}
	if isFounder {
		w.images.founder = h.id
	}
	w.images.made++
	w.trace.line(h, "its data directory is copied")
	mem, original := h.mem.Clone(), *h
	mem.SetQuota(0)
	var launch func()
	launch = func() {
		// A founder's copy waits for the first commit. Any earlier, it would count as the copy of a
		// member.
		if isFounder && (!w.founded() || len(w.check.committed) == 0) {
			w.disturb(100*ms, launch)
			return
		}
		if len(w.hosts) == hostsMax {
			return
		}
		w.reachIf(isFounder, markFounderCopied)
		w.reachIf(!isFounder, markJoinerCopied)
		twin := w.newHost(original.id)
		twin.use(mem, &record{
			node: twin.id, image: original.record.origin(), repaired: original.record.repaired,
		})
		twin.takeFlags(&original)
		w.trace.line(twin, "a new machine, with a copy of a data directory")
		twin.restart()
	}
	w.disturb(pick(r, 0, r.spread(second), r.spread(8*second)), launch)
}

// takeFlags gives a machine the flags of original, whose directory it has copied. Sometimes it
// changes the node's name.
func (h *server) takeFlags(original *server) {
	r := &h.world.images.random
	h.listed = original.listed
	h.seeds = original.seeds
	// After the full stop, nobody installs a release below the floor.
	if !original.isBelowFloor() || !h.world.fullStop.isDone {
		h.knows = original.knows
	}
	h.naming = original.naming
	if h.naming.name != "" && r.below(2) == 0 {
		h.naming.name = fmt.Sprintf("m%d", h.index+1)
	}
	if h.naming.waits {
		h.world.operators.addWaiting(h)
	}
}

// origin returns the directory from which this one was copied, or this one.
func (r *record) origin() *record {
	if r.image != nil {
		return r.image
	}
	return r
}

// announces records the incarnation under which a process without a cluster presents itself.
func (c *checker) announces(h *server) {
	id, r := h.membership.Identity(), h.record
	if id.Cluster != "" || r.cluster != "" || r.incarnation == id.Incarnation {
		return
	}
	r.incarnation = id.Incarnation
	r.announced = append(r.announced, id.Incarnation)
	r.origin().starts++
	if c.directories[id.Incarnation] == nil {
		c.directories[id.Incarnation] = r
		c.askedAsNonVoter[id.Incarnation] = r.nonVoter
	}
}

// retire is called when the directory r has become a member under the incarnation member. Earlier
// starts of r may have announced other incarnations. retire gives each of them an empty record, so
// that the checker does not credit them with the log that r stores from now on.
func (c *checker) retire(r *record, member string) {
	for _, earlier := range r.announced {
		if earlier != member && c.directories[earlier] == r {
			c.directories[earlier] = &record{node: r.node, incarnation: earlier, image: r.origin()}
		}
	}
	r.announced = nil
}

// mayBeTakenOver reports whether the leader may remove the member held without an operator's
// request, to admit another process in its place. That process must come from the same directory or
// from a copy, and must have announced itself. Also, held must be a founder, or a learner that the
// roster has not yet confirmed.
func (c *checker) mayBeTakenOver(f *configuration, held members.Entry) bool {
	r := c.directories[held.Incarnation]
	if r == nil || r.origin().starts < 2 {
		return false
	}
	_, isFounder := c.first.Roster.Find(held.Node, held.Incarnation)
	return isFounder || slices.Contains(f.Learners, r.node) && !held.Confirmed
}
