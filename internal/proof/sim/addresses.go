package sim

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/search"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// Machines move to other addresses, one at a time or all at once. When a node starts, its --cluster
// has the present address of every machine that has moved, in any order. It may lack the machines
// that have not moved. In other runs no machine moves, but one keeps advertising a DNS name that no
// longer leads to it.

// hintsOnly is the property that a member treats the addresses in --cluster only as hints. It first
// asks which node listens at such an address, and sends its hello only to an address that some node
// has advertised. Dialing a vacant ID is the exception.
const hintsOnly = "Hints Only"

var (
	markAllMoved      = newMark("all moved")       // all members moved at the same time
	markListReordered = newMark("list reordered")  // a member's --cluster was out of order
	markListShortened = newMark("list shortened")  // a member's --cluster lacked a founder
	markWrongGuess    = newMark("wrong own entry") // a member guessed its own address wrongly
	markFoundByHint   = newMark("found by hint")   // a search has found a member
	markFoundBySource = newMark("stale DNS")       // a member was found at its source address
	markTwoStale      = newMark("two stale names") // two machines had stale DNS entries
)

// strangerAddress appears in some --cluster lists. A node of another cluster listens there.
const strangerAddress = "stranger:1"

// moving holds the state of a run's address changes.
type moving struct {
	random random    // separate, so that it does not shift the seed's other random draws
	stale  []*server // the machines whose DNS entries are stale
}

// mayMove reports whether machines may change their addresses now.
func (w *world) mayMove() bool {
	needsListed := w.plan.founding && !w.founded() // Bootstrap's lists name the present addresses
	needsListed = needsListed || w.careless.doubles != nil
	return w.story == nil && !w.healing && !w.hasStaleDNS() && !needsListed
}

// hasStaleDNS reports whether this run has a stale DNS entry instead of address changes. Only runs
// without membership changes do, because a machine with a stale entry cannot join: other machines
// can find it only after it has connected to them.
func (w *world) hasStaleDNS() bool {
	return w.story == nil && w.plan.churn == 0 && w.Options.Seed%7 < 3
}

// settle gives a machine an address that no machine has had before.
func (h *server) settle() {
	h.address = fmt.Sprintf("machine%d:%d", h.index+1, h.boot)
	h.world.addresses[h.address] = h
}

// move gives a machine that is down, or is about to start, another address.
func (h *server) move() {
	delete(h.world.addresses, h.address)
	h.settle()
	h.hasMoved = true
	h.world.trace.line(h, "has moved to %s", h.address)
}

// mayChangeAddress may move a machine before its process starts, or let its DNS entry go stale. A
// joiner keeps its address, at which an operator may be adding it.
func (h *server) mayChangeAddress() {
	w, r := h.world, &h.world.moving.random
	isMember := h.record.cluster != ""
	switch {
	case w.mayMove() && (isMember || w.plan.churn == 0) && r.below(8) == 0:
		h.move()
	case w.hasStaleDNS() && w.moving.stale == nil && isMember && w.founded() && r.below(2) == 0:
		h.outdateDNS()
	}
}

// outdateDNS makes a machine's DNS entry stale: the address that it advertises no longer reaches
// it, and only its source address does.
func (h *server) outdateDNS() {
	w := h.world
	w.moving.stale = append(w.moving.stale, h)
	delete(w.addresses, h.address)
	w.addresses[h.sourceAddress()] = h
	w.trace.line(h, "has a stale DNS entry")
}

// mayOutdateSecondDNS restarts a second machine with a stale DNS entry, once all machines are
// healthy. The two machines can then learn each other's addresses only from a third member.
func (w *world) mayOutdateSecondDNS() {
	if len(w.moving.stale) != 1 || len(w.hosts) < 3 || !w.allTellRoutes() {
		return
	}
	second := w.hosts[(w.moving.stale[0].index+1)%len(w.hosts)]
	isThirdMember := func(h *server) bool {
		return h != w.moving.stale[0] && h != second && h.core != nil
	}
	if !slices.ContainsFunc(w.machinesOf(w.check.latest()), isThirdMember) {
		return
	}
	w.reach(markTwoStale)
	second.crash(lifeKilled)
	second.outdateDNS()
}

// allTellRoutes reports whether all machines report their routes: each is a member, and none is
// under repair.
func (w *world) allTellRoutes() bool {
	f := w.check.latest()
	return f != nil && len(w.machinesOf(f)) == len(w.hosts) &&
		every(w.hosts, func(h *server) bool { return !h.isRepairing() })
}

// staleMachinesMeet reports whether the machines with stale DNS entries have found each other.
func (w *world) staleMachinesMeet() bool {
	s := w.moving.stale
	return len(s) < 2 || !w.allTellRoutes() ||
		s[0].contact(s[1].id).out != nil && s[1].contact(s[0].id).out != nil
}

// sourceAddress returns the address from which a machine's connections come.
func (h *server) sourceAddress() string {
	if slices.Contains(h.world.moving.stale, h) {
		return "source-of-" + h.address
	}
	return h.address
}

// refreshDNS lets a machine's advertised address reach it again, if its DNS entry was stale. It is
// called when the machine asks to join, for which the leader must reach it.
func (h *server) refreshDNS() {
	if slices.Contains(h.world.moving.stale, h) {
		h.world.addresses[h.address] = h
	}
}

// planAllMove plans that all members stop, and come back at new addresses.
func (w *world) planAllMove() {
	r := &w.moving.random
	if !w.mayMove() || w.plan.every[faultKill]+w.plan.every[faultBlackout] == 0 {
		return
	}
	w.disturb(r.spread(40*second), func() {
		w.planAllMove()
		if !w.founded() || !w.strikes(faultNames[faultBlackout]) {
			return
		}
		w.reach(markAllMoved)
		all := w.machinesOf(w.check.latest())
		for _, h := range all {
			h.crash(lifeKilled)
		}
		for _, h := range all {
			if h.record.cluster != "" {
				h.move()
			}
		}
	})
}

// addList adds --cluster to the configuration of a starting node. If the node is already a member,
// its list may lack machines, or give their IDs the wrong addresses. The node still gets its own
// address right, as package nodeconfig would, except that a node that has moved may guess it
// wrongly.
func (h *server) addList(c *membership.Config, isMember bool) {
	w, r := h.world, &h.world.moving.random
	c.Cluster = make(map[uint64]string)
	for _, id := range h.listed {
		c.Cluster[id] = h.listedMachine(id).address
	}
	if !isMember || w.story != nil {
		return
	}
	shortens := r.below(3) == 0
	for _, other := range w.hosts {
		if other.hasMoved || !shortens || r.below(2) == 0 {
			c.Hints = append(c.Hints, other.address)
		} else if other != h && other.index < len(h.listed) && other.id != h.id {
			delete(c.Cluster, uint64(other.id))
			w.reach(markListShortened)
		}
	}
	if r.below(3) > 0 {
		return
	}
	w.reach(markListReordered)
	if h.hasMoved {
		c.Hello.Peer = pick(r, c.Hints...)
		c.AddressSource = membership.AddressGuessed
		w.reachIf(c.Hello.Peer != h.address, markWrongGuess)
	}
	c.Hints = append(c.Hints, strangerAddress)
	others := slices.DeleteFunc(slices.Clone(c.Hints), func(a string) bool { return a == h.address })
	for _, id := range h.listed {
		if c.Cluster[id] != "" && id != uint64(h.id) {
			c.Cluster[id] = pick(r, others...)
		}
	}
}

// checkDial fails the run if a node is about to send its hello to strangerAddress, which it can
// have only from --cluster. That is allowed only if the ID that it dials has been vacant.
func (h *server) checkDial(p *contact) {
	wasVacant := h.world.check.wasVacant[uint64(p.id)]
	if p.address == strangerAddress && !wasVacant {
		h.fail(hintsOnly, "presents itself to a stranger, in search of n%d", p.id)
	}
}

// inquire asks which node listens at an address, as transport.Transport.WhoIs does.
func (h *server) inquire(q search.Inquiry) {
	w, boot, waits := h.world, h.boot, true
	answered := func(hello wire.Hello) {
		if waits && h.boot == boot {
			waits = false
			h.withMembership(func(m *membership.Membership) { m.Inquired(q.Address, hello) })
		}
	}
	w.after(h.local(int64(q.AfterMs)*ms), h, func() {
		w.after(dialTimeout, h, func() { answered(wire.Hello{}) })
		if q.Address == strangerAddress {
			answered(wire.Hello{Node: 1 + uint64(h.id)%2, Cluster: "other", Incarnation: "other"})
		}
		peer := w.addresses[q.Address]
		if peer == nil {
			return
		}
		w.send(h, peer, func() {
			var hello wire.Hello
			if peer.up {
				hello = peer.hello(0)
				hello.Routes = peer.membership.Routes()
				w.reachIf(hello.Cluster != "" && q.Address == peer.address, markFoundByHint)
				w.reachIf(q.Address != peer.address, markFoundBySource)
			}
			w.send(peer, h, func() { answered(hello) })
		})
	})
}
