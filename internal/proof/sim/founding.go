package sim

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// In some runs the first nodes have no --cluster. They wait, and their programs call Node.Bootstrap
// with the list of founders. Each program passes the list in its own order, and may pass a wrong
// list at first. Several founders may begin with the same outdated list, the early list, which
// lacks the last founder or has its former address. At least one node on that list uses the final
// list from the start, so the early list can never form a cluster. The property Liveness fails if
// founders stay bound to it.
//
// There may also be two rivals: extra nodes that try to form a cluster of their own, with a list
// that release 0.7 has stored. One founder, the shared founder, is on their list too. Once it has
// connected to another founder, it may restart with the rivals' list. The property Identity fails
// if a second cluster forms.

// oneList is the property that two nodes without a cluster connect only if their programs have the
// same list of founders, and that a node that has confirmed a list enters no other cluster.
const oneList = "One List"

var (
	markListStored    = newMark("list stored")    // a waiting node stored the founders
	markListsDiffer   = newMark("lists differ")   // a node saw a peer with other founders
	markListWithdrawn = newMark("list withdrawn") // Bootstrap timed out, and the node still waits
	markEarlyList     = newMark("early list")     // a founder proposed an outdated list
	markRivalRefused  = newMark("rival refused")  // the shared founder refused the rivals' list
)

// founding is the state of the calls of Node.Bootstrap.
type founding struct {
	random    random   // separate, so that it does not shift the seed's other random draws
	early     []string // an outdated list, which some founders pass at first; may be nil
	rivals    []string // the list of the nodes that try to form a second cluster; may be nil
	shared    *server  // the founder that is also on the rivals' list
	confirmed bool     // the shared founder has connected to another founder
}

// usesBootstrap reports whether the first nodes of a seed call Node.Bootstrap. In these seeds, all
// of them have the newest release.
func usesBootstrap(seed uint64) bool { return seed%12 == 1 || seed%12 == 4 }

// drawFounding gives the first machines their lists of founders. It may add two rivals, which try
// to form a second cluster.
func (w *world) drawFounding() {
	if !w.plan.founding {
		return
	}
	x := &w.founding
	x.random = random{w.Options.Seed << 36}
	list := addressesOf(w.hosts)
	for _, h := range w.hosts {
		h.founders = list
		if h.naming.name != "" { // Bootstrap refuses a name that two founders have
			h.naming.name = fmt.Sprintf("m%d", h.index+1)
		}
	}
	w.drawEarlyList(list)
	if len(list) < 3 || x.random.below(4) == 0 {
		return
	}
	x.shared = pick(&x.random, w.hosts[0], w.hosts[0], pick(&x.random, w.hosts...))
	group := []*server{x.shared, w.newHost(2), w.newHost(3)} // a node's ID is its position in the list
	x.rivals = addressesOf(group)
	for _, h := range group[1:] {
		h.founders = x.rivals
		h.naming = naming{waits: true}
	}
}

// drawEarlyList may draw a list that the founders replace by the final one within a few seconds.
func (w *world) drawEarlyList(final []string) {
	x := &w.founding
	if len(final) < 3 || x.random.below(3) == 0 {
		return
	}
	last := len(final) - 1
	x.early = slices.Clone(final[:last])
	knowing := w.hosts[last-1]
	if len(final) == 3 || x.random.below(2) == 0 { // the list has the last founder's old address
		x.early = append(x.early, final[last]+"-before")
		knowing = nil
	}
	for _, h := range w.hosts[:last] {
		if h != knowing {
			h.earlyUntil = x.random.between(500*ms, 5*second)
		}
	}
}

// inheritList stores the rivals' list of founders in a rival's identity, at its first start. This
// imitates release 0.7, which stored a list as soon as two nodes agreed on it.
func (h *server) inheritList(id *storage.Identity) {
	if !h.isRival() || !h.callsBootstrap() || id.Peers != nil {
		return
	}
	for i, address := range h.founders {
		id.Peers = append(id.Peers, storage.PeerIdentity{Node: uint64(i + 1), Peer: address})
	}
	id.Peers[h.id-1].Incarnation = id.Incarnation
}

func addressesOf(machines []*server) (addresses []string) {
	for _, h := range machines {
		addresses = append(addresses, h.address)
	}
	return addresses
}

// callsBootstrap reports whether a machine's program calls Node.Bootstrap at this start. Only a
// machine that still has its first data directory, and no cluster, does so.
func (h *server) callsBootstrap() bool {
	r := h.record
	return h.founders != nil && r.cluster == "" && !r.repaired && h.disks.shelf == nil &&
		(h.listed != nil || h.naming.waits)
}

func (h *server) isRival() bool { return h.founders != nil && h.index >= h.world.plan.nodes }

// addFounding configures the node as a waiting node without --cluster, if its program calls
// Node.Bootstrap.
func (h *server) addFounding(c *membership.Config) {
	if h.callsBootstrap() {
		c.Cluster = nil
		c.Hello.Features |= wire.FeatureWaiting
	}
}

// planBootstrap plans the next call of Node.Bootstrap.
func (h *server) planBootstrap() {
	if h.up && h.callsBootstrap() {
		h.world.after(h.world.founding.random.spread(200*ms), h, h.callBootstrap)
	}
}

// callBootstrap proposes a list, and withdraws it after a timeout.
func (h *server) callBootstrap() {
	w, r := h.world, &h.world.founding.random
	list, isRival := h.drawList()
	var err error
	h.withMembership(func(m *membership.Membership) { err = m.Propose(list) })
	w.trace.line(h, "calls Bootstrap with %v: %v", list, err)
	w.reachIf(isRival && err != nil, markRivalRefused)
	w.after(r.between(300*ms, 2*second), h, func() {
		w.reachIf(h.membership.FoundingObstacle().Kind == membership.Conflicts, markListsDiffer)
		w.reachIf(err == nil && h.identity.Peers == nil, markListWithdrawn)
		h.withMembership((*membership.Membership).EndCall)
		h.planBootstrap()
	})
}

// drawList returns the list of founders for one call of Node.Bootstrap. isRival reports that h is
// the founder that both lists name, and is now passing the rivals' list instead of its own.
func (h *server) drawList() (list []string, isRival bool) {
	w, x := h.world, &h.world.founding
	list = slices.Clone(h.founders)
	switch {
	case w.healing:
	case h == x.shared && x.confirmed:
		return x.rivals, true
	case w.now < h.earlyUntil:
		w.reach(markEarlyList)
		list = slices.Clone(x.early)
	case x.random.below(6) == 0: // no other node has this list
		list = append(list, "typo-of-"+h.address)
	}
	at := x.random.below(len(list))
	return slices.Concat(list[at:], list[:at]), false
}

// checkLists checks the property One List for a connection that a node has accepted. The first time
// that founding.shared connects to another founder, checkLists may also kill it, so that it
// restarts with the rivals' list.
func (w *world) checkLists(c *conn) {
	x := &w.founding
	if !c.from.callsBootstrap() || !c.to.callsBootstrap() {
		return
	}
	if !slices.Equal(c.from.founders, c.to.founders) {
		c.from.fail(oneList, "connects to n%d, whose program has another list", c.to.id)
	}
	if x.confirmed || c.from != x.shared && c.to != x.shared {
		return
	}
	x.confirmed = true
	if x.random.below(4) > 0 {
		w.disturb(0, func() { w.strike(faultKill, x.shared) })
	}
}
