package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
)

// directory is a disk with a node's data directory, and what the checker knows of that.
type directory struct {
	mem    *simdisk.Mem
	record *record
}

// disks is what may happen to a machine's directory as a whole: it is emptied, or an older copy of
// it is put in its place. The true one is kept on a shelf, as a disk would be that was only
// mistaken for lost.
type disks struct {
	shelf   *directory // the true one, while another one is mounted
	started bool       // since

	copy     *simdisk.Mem // of the true one, long ago; nil: there is none
	copyBoot uint64
	alone    bool // by the copy's log it decides alone
}

const copyEvery = 4 * second

// copies takes copies of a machine's directory, for later.
func (h *server) copies() {
	w, x := h.world, &h.disks
	w.disturb(w.random.spread(copyEvery), h.copies)
	if x.copy != nil && w.random.below(4) > 0 {
		return // the older, the more is missing
	}
	if h.up && h.core != nil && x.shelf == nil {
		x.copy, x.copyBoot = h.mem.Clone(), h.identity.Boot
		x.alone = w.check.agree(w.check.inForce(&h.record.handed), func(r *record) bool {
			return r == h.record
		})
	}
}

// use gives a machine that is down another directory.
func (h *server) use(m *simdisk.Mem, r *record) {
	m.SetHook(h.onDiskOp)
	h.id = r.node
	h.directory, h.changes, h.crashAt = directory{m, r}, 0, 0
}

// mount crashes a machine and gives it another directory; the one it had goes onto the shelf.
func (h *server) mount(m *simdisk.Mem, r *record) {
	h.crash(lifePower)
	if h.disks.shelf == nil {
		h.mem.SetQuota(0)
		h.disks = disks{shelf: &directory{h.mem, h.record}}
	}
	h.use(m, r)
}

// wipe empties a machine's directory: it comes back under its number, with nothing. It must not
// form a cluster anew with others of its first start: those know better, unless they were wiped as
// well. One that was alone could; one that comes back with --join never does.
func (w *world) wipe(h *server) {
	fresh := func(n uint64) bool { return w.hosts[n-1] != h && w.hosts[n-1].record.cluster == "" }
	if h.disks.shelf != nil || h.record.cluster == "" || h.gone || !w.founded() ||
		len(h.listed) == 1 || slices.ContainsFunc(h.listed, fresh) || !w.images.mayWipe(h) {
		return
	}
	w.faults[faultWipe]++
	w.trace.line(h, "its data directory is wiped")
	h.mount(simdisk.NewMem(w.random.next()), &record{node: h.id})
	if !h.isRival() {
		h.founders = nil // its program calls Node.Bootstrap only for its first directory
	}
	h.redrawNaming()
	if w.random.below(2) == 0 {
		w.disturb(w.random.spread(8*second), h.takeFromShelf)
	}
}

// setBack puts an older copy of a machine's directory in place of it: of this one with preference.
// Few are fit for it, and only now and then: it waits for that.
func (w *world) setBack(h *server) {
	others := slices.Concat(w.hosts[h.index:], w.hosts[:h.index])
	at := slices.IndexFunc(others, (*server).mayGoBack)
	if at < 0 {
		if w.random.below(8) > 0 {
			w.disturb(w.random.spread(300*ms), func() { w.strike(faultSetBack, h) })
		}
		return
	}
	h = others[at]
	w.faults[faultSetBack]++
	w.trace.line(h, "its data directory is replaced by an older copy")
	c, r := h.disks.copy, h.record
	c.SetQuota(0)
	h.mount(c, &record{
		node: h.id, rolledBack: true, incarnation: r.incarnation, cluster: r.cluster,
	})
	w.disturb(w.random.spread(3*second), h.takeFromShelf)
}

// mayGoBack says whether a machine's directory may be set back: if everybody who is up has met a
// boot that is later than the copy's next one, and so can tell, and it needs somebody. Whoever has
// not would take it for the true one: no node can tell by itself.
func (h *server) mayGoBack() bool {
	x := &h.disks
	if x.copy == nil || x.shelf != nil || h.gone || x.alone || h.record.rot != nil ||
		h.record.discarded {
		return false
	}
	return !slices.ContainsFunc(h.world.hosts, func(peer *server) bool {
		if peer == h || !peer.up {
			return false
		}
		met := &peer.contact(h.id).hello
		return met.Incarnation != h.record.incarnation || met.Boot <= x.copyBoot+1
	})
}

// takeFromShelf puts the true directory back, if the one mounted was never let in.
func (h *server) takeFromShelf() {
	x, r := &h.disks, h.record
	if x.shelf == nil || h.gone {
		return
	}
	if !r.rolledBack && (r.cluster != "" || h.world.check.known[r.incarnation]) {
		if x.shelf.record.node != r.node {
			h.world.operators.removeAbandoned(x.shelf.record)
		}
		x.shelf = nil // the new one is a member: the old one is not missed
		return
	}
	// A joint configuration still needs the vote of the directory that it replaces.
	latest := h.world.check.latest()
	if h.naming.waits && !r.rolledBack && h.world.isExpected(h, latest) && !latest.Joint() {
		x.shelf = nil // the members must find the new one
		return
	}
	h.crash(lifePower)
	h.world.trace.line(h, "its up-to-date data directory is restored")
	h.use(x.shelf.mem, x.shelf.record)
	*x = disks{}
}

// beforeStart ends what nobody could tell any more: a process that starts has met nobody yet, and
// a directory that was set back counts its boots up again.
func (w *world) beforeStart(starts *server) {
	for _, h := range w.hosts {
		if h.record.rolledBack && (h != starts || h.disks.started) {
			h.takeFromShelf()
		}
	}
	starts.disks.started = true
}

// refuses notes what somebody decided about a node in a handshake.
func (w *world) refuses(of *server, code wire.HelloCode) {
	w.reachIf(code == wire.HelloWiped && of.record.rolledBack, markOldRefused)
	w.reachIf(code == wire.HelloWiped && !of.record.rolledBack, markWipedRefused)
	w.reachIf(code == wire.HelloRemoved, markGoneRefused)
}

// machinesOf are the members by a configuration, each with the directory that it means.
func (w *world) machinesOf(f *configuration) (all []*server) {
	members := f.All()
	for _, h := range w.hosts {
		if slices.Contains(members, h.id) && w.check.directory(f, h.id) == h.record {
			all = append(all, h)
		}
	}
	return all
}
