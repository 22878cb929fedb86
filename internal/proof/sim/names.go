package sim

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

const (
	// uniqueNames is the property that a name has one owner, and that a node without an ID gets the ID
	// that belongs to its name.
	uniqueNames = "Names"
	// addedFirst is the property that a waiting node is admitted only at an operator's request, or
	// under a vacant ID.
	addedFirst = "Added First"
)

var (
	markNameRegistered = newMark("name registered")  // an existing member got its name
	markNameReused     = newMark("name reused")      // a node took a removed member's name
	markIDAssigned     = newMark("ID assigned")      // a node without an ID got an unused ID
	markIDInherited    = newMark("ID inherited")     // a node got a replaced member's ID by its name
	markWaitingAdded   = newMark("waiting added")    // an operator added a waiting node
	markWaitingFound   = newMark("waiting replaced") // a waiting node was found for a vacant ID
)

// naming has the flags by which a machine identifies itself, and enters a cluster.
type naming struct {
	name string // --name
	// withoutID means that the machine has no --id. server.id is then the ID of its data directory, or
	// of its previous one.
	withoutID bool
	waits     bool   // --join without --cluster
	random    random // separate, so that it does not shift the seed's other random draws
}

// hasNames reports whether a run has names and waiting nodes. Three seeds of five do.
func (w *world) hasNames() bool {
	return w.story == nil && w.Options.Scenario == "" && w.Options.Seed%5 < 3
}

// drawNaming draws the naming flags of a new machine. A machine that replaces another usually takes
// that machine's name. Some other machines take the name of a removed machine, or of any earlier
// machine.
func (h *server) drawNaming() {
	w, n := h.world, &h.naming
	if !w.hasNames() {
		return
	}
	n.random = random{w.Options.Seed<<32 + uint64(h.index)}
	r := &n.random
	former := slices.IndexFunc(w.hosts[:h.index], func(other *server) bool { return other.id == h.id })
	removed := slices.IndexFunc(w.hosts, func(other *server) bool {
		return other.identity.Removed != ""
	})
	switch draw := r.below(8); {
	case draw == 0:
	case former >= 0:
		n.name = w.hosts[former].naming.name
	case draw < 5 && removed >= 0:
		n.name = w.hosts[removed].naming.name
	case draw < 3 && h.index > 0:
		n.name = w.hosts[r.below(h.index)].naming.name
	default:
		n.name = fmt.Sprintf("m%d", h.index+1)
	}
	if h.index < w.plan.nodes {
		return
	}
	n.waits = r.below(2) == 0
	n.withoutID = n.name != "" && r.below(3) > 0
	if n.withoutID && former < 0 {
		h.id = 0
	}
}

// redrawNaming changes the flags of a named machine that was wiped. Usually the machine becomes a
// waiting node without an ID, sometimes under another name. The members still dial its address.
func (h *server) redrawNaming() {
	w, n := h.world, &h.naming
	if n.name == "" || w.plan.churn == 0 || !w.truth.SettingsSet || n.random.below(4) == 0 {
		return
	}
	h.listed = nil
	n.waits = true
	n.withoutID = true
	if n.random.below(3) == 0 {
		n.name += "x"
	}
}

// addNaming adds a machine's flags to the configuration of a start.
func (h *server) addNaming(c *membership.Config) {
	c.Hello.Name = h.naming.name
	if h.naming.waits {
		c.Join = nil
		c.Hello.Features |= wire.FeatureWaiting
	}
}

// configuredID returns the node ID with which a process opens its directory.
func (h *server) configuredID() uint64 {
	if h.naming.withoutID || h.callsBootstrap() && h.naming.name != "" {
		return h.identity.Node // 0 until the directory has an ID
	}
	return uint64(h.id)
}

// assign notes the node ID that a cluster has given to a directory.
func (w *world) assign(r *record, id raft.NodeID) {
	r.node = id
	if h := w.machineWith(r); h != nil {
		h.id = id
	}
}

// machineWith returns the machine on which a directory is mounted, or nil.
func (w *world) machineWith(r *record) *server {
	if at := slices.IndexFunc(w.hosts, func(h *server) bool { return h.record == r }); at >= 0 {
		return w.hosts[at]
	}
	return nil
}

// addWaiting asks some members, at different times, to add a waiting machine.
func (o *operators) addWaiting(h *server) {
	w, r := o.world, &h.naming.random
	for range 3 {
		w.disturb(r.between(50*ms, 2*second), func() {
			all := w.machinesOf(w.check.latest())
			if len(all) == 0 {
				return
			}
			q := api.AdminRequest{Op: api.AdminAdd, Node: pick(r, 0, uint64(h.id)), Peer: h.address}
			if asked := pick(r, all...); asked.up {
				asked.asked(q, 3000)
			}
		})
	}
}

// replaceNamed now and then asks to replace a named member, and wipes its machine a little later.
// If the replacement is committed by then, the wiped node can rejoin only if the members dial the
// address of the vacant ID.
func (o *operators) replaceNamed(r *random) {
	w := o.world
	w.disturb(r.spread(8*second), func() {
		o.replaceNamed(r)
		if !w.founded() {
			return
		}
		all := w.machinesOf(w.check.latest())
		if len(all) < 2 {
			return
		}
		h, asked := pick(r, all...), pick(r, all...)
		if h.naming.name == "" || h.disks.shelf != nil || !asked.up || !w.strikes(churn) {
			return
		}
		asked.asked(api.AdminRequest{Op: api.AdminReplace, Node: uint64(h.id)}, 3000)
		w.disturb(r.between(0, 2*second), func() { w.wipe(h) })
	})
}

// ownersOf maps each name to its owner: the newest roster entry of a member or of a vacant ID.
// duplicate is a name that has two owners, or "".
func ownersOf(f *configuration) (owners map[string]members.Entry, duplicate string) {
	newest := map[uint64]members.Entry{}
	for _, e := range f.Roster {
		newest[e.Node] = e
	}
	owners = map[string]members.Entry{}
	for _, e := range f.Roster {
		inUse := e.Incarnation == "" || slices.Contains(f.All(), raft.NodeID(e.Node))
		if e.Name == "" || e != newest[e.Node] || !inUse {
			continue
		}
		if _, taken := owners[e.Name]; taken {
			duplicate = e.Name
		}
		owners[e.Name] = e
	}
	return owners, duplicate
}

// checkNames checks the names and the admissions in a configuration that a leader appends.
func (c *checker) checkNames(leader *server, f *configuration) {
	w, before := c.world, c.inForce(&leader.record.handed)
	if _, duplicate := ownersOf(f); duplicate != "" {
		leader.fail(uniqueNames, "gives the name %s to two nodes", duplicate)
	}
	for _, id := range f.All() {
		held, _ := f.Roster.Holder(uint64(id))
		if slices.Contains(before.All(), id) {
			was, _ := before.Roster.Holder(uint64(id))
			w.reachIf(was.Name != held.Name, markNameRegistered)
		} else if h := w.machineWith(c.directories[held.Incarnation]); h != nil {
			c.checkAdmission(leader, h, before, held)
		}
	}
}

// checkAdmission checks the entry with which a leader admits the directory of the machine h.
func (c *checker) checkAdmission(leader, h *server, before *configuration, e members.Entry) {
	w, n, vacant := c.world, &h.naming, before.Roster.Vacant(e.Node)
	if h.isRival() && h.identity.Founders() != nil {
		leader.fail(oneList, "admits n%d, which has confirmed another list of founders", e.Node)
	}
	if n.waits {
		if !vacant && !h.record.added {
			leader.fail(addedFirst, "admits the waiting n%d, which no operator has added", e.Node)
		}
		w.reachIf(h.record.added, markWaitingAdded)
		w.reachIf(!h.record.added && !h.record.repaired, markWaitingFound)
	}
	if !n.withoutID || h.record.repaired {
		return
	}
	owners, _ := ownersOf(before)
	former, reserved := owners[n.name]
	// A name that is reserved for a vacant ID must go with that ID. A member's name may move to
	// another ID, because the same log entry may rename that member.
	if e.Name != n.name || reserved && former.Incarnation == "" && former.Node != e.Node {
		leader.fail(uniqueNames, "admits %s as n%d with the name %q; the name's owner was %+v", n.name,
			e.Node, e.Name, former)
	}
	w.reachIf(reserved, markIDInherited)
	w.reachIf(!vacant, markIDAssigned)
	w.reachIf(!reserved && slices.ContainsFunc(before.Roster, func(old members.Entry) bool {
		return old.Name == n.name
	}), markNameReused)
}

// isExpected reports whether a waiting machine has both the address and the name of a vacant ID.
func (w *world) isExpected(h *server, f *configuration) bool {
	owners, _ := ownersOf(f)
	vacancy, owned := owners[h.naming.name]
	former, _ := f.Roster.Holder(vacancy.Node)
	return owned && vacancy.Incarnation == "" && vacancy.Peer == "" && former.Peer == h.address &&
		(h.naming.withoutID || vacancy.Node == uint64(h.id))
}

// namesSettled reports whether two conditions hold. Each member's name is registered, to that
// member or to another owner. And each machine that can become a member by its name alone has done
// so.
func (w *world) namesSettled(f *configuration) bool {
	owners, _ := ownersOf(f)
	all := w.machinesOf(f)
	return every(w.hosts, func(h *server) bool {
		n := &h.naming
		_, owned := owners[n.name]
		switch {
		case n.name == "":
			return true
		case slices.Contains(all, h):
			return owned
		case h.identity.Cluster != "" || h.record.repaired || w.check.known[h.record.incarnation]:
			return true
		case n.waits:
			return !w.isExpected(h, f)
		}
		asksAMember := slices.ContainsFunc(h.seeds, func(s *server) bool {
			return slices.Contains(all, s)
		})
		return owned || !n.withoutID || !asksAMember
	})
}
