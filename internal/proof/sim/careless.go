package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// In some runs the operator makes one of two mistakes when the cluster first starts.
//
// One or two founders are doubled: a second machine starts with the same ID, and the --cluster of
// each other founder leads to either of the two. The links come and go meanwhile, so the founders
// meet in any order. The property Identity fails if a second cluster forms.
//
// Or a founder is wiped while another has not started yet. No operator helps in that case, so the
// property Liveness fails if the founders cannot form a cluster by themselves.

var (
	markFounderDoubled = newMark("founder doubled")
	markDoubleFounded  = newMark("double founded") // the duplicate machine became the member
	// markDoubleStopped is reached if the duplicate machines are stopped before a cluster has formed.
	markDoubleStopped = newMark("double stopped")
	markFounderWiped  = newMark("founder wiped") // while another founder had yet to start
)

// careless holds the state of a run in which the operator starts two founders with one ID, or wipes
// a founder before the cluster has formed.
type careless struct {
	random  random    // separate, so that it does not shift the seed's other random draws
	doubles []*server // machines that duplicate a founder's ID, until an operator steps in
	surplus []*server // the machines that an operator has told to join instead
}

// planCarelessStart may plan an operator's mistake at the cluster's first start: a duplicate
// founder, or a founder that is wiped early. In the seeds that it selects, all founders have the
// newest release.
func (w *world) planCarelessStart() {
	seed := w.Options.Seed
	if w.story != nil || w.plan.nodes < 2 || seed%12 != 7 && seed%12 != 10 || !w.strikes(churn) {
		return
	}
	r := &w.careless.random
	*r = random{seed << 37}
	first := r.below(w.plan.nodes)
	one, another := w.hosts[first], w.hosts[(first+1)%w.plan.nodes]
	if w.plan.nodes >= 3 && r.below(3) == 0 {
		w.planEarlyWipe(one, another)
		return
	}
	w.double(one)
	// One founder must remain without a double, so that two clusters would both need it.
	if w.plan.nodes >= 3 && r.below(2) == 0 {
		w.double(another)
	}
	until := r.between(second, 5*second)
	w.shuffleLinks(until)
	w.always(until+second, w.resolveDoubles)
}

// planEarlyWipe keeps one founder down until another has been wiped. The wiped founder starts again
// before or after the late one.
func (w *world) planEarlyWipe(wiped, late *server) {
	late.gone = true
	w.disturb(w.careless.random.between(500*ms, 2*second), func() {
		w.reach(markFounderWiped)
		w.wipeFounder(wiped)
		wiped.gone = true
		w.startLater(late, w.careless.random.spread(200*ms))
		w.startLater(wiped, w.careless.random.between(0, 3*second))
	})
}

func (w *world) startLater(h *server, delay int64) {
	w.disturb(delay, func() {
		h.gone = false
		h.restart()
	})
}

// wipeFounder empties the directory of a machine that has no cluster.
func (w *world) wipeFounder(h *server) {
	w.trace.line(h, "its data directory is wiped")
	h.crash(pick(&w.careless.random, lifeKilled, lifePower))
	h.use(simdisk.NewMem(w.random.next()), &record{node: h.id})
}

// double adds a machine with the ID and the flags of a founder.
func (w *world) double(founder *server) {
	w.reach(markFounderDoubled)
	h := w.newHost(founder.id)
	h.id = founder.id
	h.record.node = founder.id
	h.listed = founder.listed
	h.naming.name = founder.naming.name
	h.naming.waits = false
	h.naming.withoutID = false
	w.careless.doubles = append(w.careless.doubles, h)
	w.trace.line(h, "a second machine with this ID")
}

// listedMachine returns the machine to which this machine's --cluster leads for a founder's ID.
func (h *server) listedMachine(id uint64) *server {
	w := h.world
	chance := random{w.Options.Seed<<38 + uint64(h.index)<<8 + id}
	for _, double := range w.careless.doubles {
		if double.id == raft.NodeID(id) && (double == h || double.id != h.id && chance.below(2) == 0) {
			return double
		}
	}
	return w.hosts[id-1]
}

// shuffleLinks cuts a new random set of links again and again. At the time until, it restores all
// links and stops.
func (w *world) shuffleLinks(until int64) {
	r := &w.careless.random
	w.net.heal()
	if w.now >= until {
		return
	}
	for from := range w.hosts {
		for to := range from {
			isCut := r.below(2) == 0
			w.net.cut[from][to] = isCut
			w.net.cut[to][from] = isCut
		}
	}
	w.disturb(r.between(50*ms, 500*ms), func() { w.shuffleLinks(until) })
}

// resolveDoubles acts as an operator who follows the advice in the nodes' status. Of two machines
// with one ID, it keeps one and restarts the other with --join.
func (w *world) resolveDoubles() {
	x := &w.careless
	if w.check.first == nil {
		w.stopDoubles()
		return
	}
	for _, double := range x.doubles {
		if double.record.cluster == "" && w.hosts[double.id-1].record.cluster == "" {
			w.always(500*ms, w.resolveDoubles)
			return
		}
	}
	if !every(w.hosts[:w.plan.nodes], w.hasFoundedOrIsDoubled) {
		w.always(500*ms, w.resolveDoubles)
		return
	}
	for _, double := range x.doubles {
		surplus := double
		if double.record.cluster != "" {
			w.reach(markDoubleFounded)
			surplus = w.hosts[double.id-1]
		}
		w.tellToJoin(surplus)
	}
	x.doubles = nil
}

func (w *world) hasFoundedOrIsDoubled(h *server) bool {
	isDouble := func(double *server) bool { return double.id == h.id }
	return h.record.cluster != "" || slices.ContainsFunc(w.careless.doubles, isDouble)
}

// stopDoubles withdraws the machines that duplicate a founder's ID, while no cluster has formed. It
// restarts the founders with the right --cluster. It wipes their directories only if one of them
// has stored a duplicate as its peer.
func (w *world) stopDoubles() {
	x, founders := &w.careless, w.hosts[:w.plan.nodes]
	w.reach(markDoubleStopped)
	mustWipe := false
	for _, h := range founders {
		h.crash(lifeKilled)
		stored, _ := storage.LoadIdentity(h.mem.Clone().Dir()) // a machine may not have started yet
		mustWipe = mustWipe || slices.ContainsFunc(stored.Peers, w.isDouble)
	}
	for _, double := range x.doubles {
		w.wipeFounder(double)
		w.tellToJoin(double)
	}
	x.doubles = nil
	for _, h := range founders {
		if mustWipe {
			w.wipeFounder(h)
		}
	}
}

func (w *world) isDouble(p storage.PeerIdentity) bool {
	return slices.ContainsFunc(w.careless.doubles, func(double *server) bool {
		return double.record == w.check.directories[p.Incarnation]
	})
}

// tellToJoin restarts a machine with --join. The cluster refuses it until its node ID is vacant.
func (w *world) tellToJoin(h *server) {
	w.trace.line(h, "is told to join instead")
	w.careless.surplus = append(w.careless.surplus, h)
	h.listed = nil
	h.seeds = slices.Clone(w.hosts)
	h.crash(lifeKilled)
}
