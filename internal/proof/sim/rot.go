package sim

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// rot is what has changed on the disk of a machine that was down: bits, a sector that a write never
// reached, or that another one reached instead of its own, or whole files. The next start finds it.
type rot struct {
	places   []disk.Place
	whole    *simdisk.Mem  // the disk before
	loss     simdisk.Loss  // what need not be found any more
	last     raft.Position // of that, as far as it was acknowledged; term 0: a snapshot stands for it
	refused  bool          // a start has refused the directory for it
	foreseen bool          // and somebody is about to see to it
}

// spoil has draw change a machine's disk at rest; it loses power first if it runs. draw says where,
// and whether that must be noticed. What an atlas leaves unprotected is not done.
func (w *world) spoil(f fault, h *server,
	draw func(*server, *simdisk.Mem) (at []disk.Place, noticed bool)) {
	r := h.record
	if r.rot != nil || r.short.Index > 0 || r.rolledBack || r.discarded || h.gone ||
		r.cluster == "" || !w.founded() {
		return
	}
	whole := h.mem.Clone()
	whole.Crash() // as the disk itself will be
	spoilt := whole.Clone()
	places, noticed := draw(h, spoilt)
	loss, err := simdisk.Loss{First: 1}, error(nil)
	if !noticed {
		loss, err = lossAt(whole.Dir(), places)
	}
	h.checkNoticedAfterStop(places, loss)
	if err != nil || len(places) == 0 || w.owed(r, loss) == simdisk.Unprotected {
		return
	}
	w.faults[f]++
	if h.up {
		h.crash(lifePower)
	} else {
		h.mem.Crash()
	}
	r.rot = &rot{places: places, whole: whole, loss: loss}
	r.rot.last.Index = min(raft.Index(loss.Last), r.durable.last())
	r.rot.last.Term, _ = r.durable.term(r.rot.last.Index)
	for _, p := range places {
		w.trace.line(h, "rot at %v", p)
		h.mem.Put(p.File, spoilt.Content(p.File))
	}
}

// checkNoticedAfterStop checks that damage cannot remove writes unnoticed from the directory of a
// node that has stopped cleanly, unless the log's mark is damaged too.
func (h *server) checkNoticedAfterStop(places []disk.Place, loss simdisk.Loss) {
	isMark := func(p disk.Place) bool { return p.File == wal.MarkName }
	if !h.record.isClosed || slices.ContainsFunc(places, isMark) {
		return
	}
	h.world.reach(markRotAfterStop)
	if loss.Silent {
		h.fail(durability, "has stopped cleanly, but would take damage at %v for a torn write", places)
	}
}

var markRotAfterStop = newMark("rot after a stop") // the node had stopped cleanly

// sectorBytes is what a disk writes at once.
const sectorBytes = 4096

// scratches changes one place of a disk, most often, or two.
func (w *world) scratches(_ *server, m *simdisk.Mem) (all []disk.Place, noticed bool) {
	r := &w.random
	names, _ := m.Dir().List()
	others := slices.DeleteFunc(slices.Clone(names), wal.IsFile)
	var log []disk.Place // its records
	if _, err := wal.Scan(m.Dir(), func(r wal.Record) {
		log = append(log, disk.Place{File: r.File, Offset: r.Offset, Length: r.Length})
	}); err != nil {
		w.fail("Simulator", "read a log at rest: %v", err)
	}
	for range pick(r, 1, 1, 1, 2) {
		p := disk.Place{File: pick(r, names...)}
		switch n := r.below(8); {
		case n == 0 || len(log) == 0:
		case n < 3 && len(others) > 0: // a snapshot, as a rule
			p.File = pick(r, others...)
		case n < 5: // what may go without a word
			p = log[len(log)-1]
		default:
			p = pick(r, log...)
		}
		if p, changed := w.scratch(m, p, m.Content(pick(r, names...))); changed {
			all = append(all, p)
		}
	}
	return all, false
}

// scratch changes one bit somewhere in a place, or the sector around it, perhaps to one of another
// file. A place without a length is its whole file.
func (w *world) scratch(m *simdisk.Mem, p disk.Place, other []byte) (at disk.Place, changed bool) {
	r, was := &w.random, m.Content(p.File)
	size := int64(len(was))
	if p.Length == 0 {
		p.Length = size
	}
	p.Offset += int64(r.below(int(max(1, p.Length))))
	if p.Offset >= size { // the file was cut here before, and its node was removed
		return p, false
	}
	first := p.Offset / sectorBytes * sectorBytes
	is := bytes.Clone(was)
	sector := is[first:min(size, first+sectorBytes)]
	at = disk.Place{File: p.File, Offset: first, Length: int64(len(sector))}
	switch r.below(4) {
	case 0:
		is[p.Offset] ^= 1 << r.below(8)
		at.Offset, at.Length = p.Offset, 1
	case 1:
		clear(sector)
	case 2:
		for i := range sector {
			sector[i] = byte(r.next())
		}
	case 3:
		copy(sector, other[r.below(max(1, len(other)/sectorBytes))*sectorBytes:])
	}
	m.Put(p.File, is)
	return at, !bytes.Equal(was, is)
}

// owed is what the cluster owes its clients once a directory has lost something: the worst by all
// the configurations that any log has in force.
func (w *world) owed(r *record, l simdisk.Loss) simdisk.Promise {
	owed := simdisk.Survives
	for _, f := range w.inForceAt(w.hosts) {
		for _, voters := range [][]raft.NodeID{f.Voters, f.Next} {
			if len(voters) > 0 {
				owed = max(owed, w.owedBy(f, voters, r, l))
			}
		}
	}
	return owed
}

// owedBy is that by the voters of one majority.
func (w *world) owedBy(f *configuration, voters []raft.NodeID, of *record,
	l simdisk.Loss) simdisk.Promise {
	atlas := simdisk.NewAtlas(len(voters))
	l.Voter = -1
	for v, id := range voters {
		r := w.check.directory(f, id)
		if r == of {
			l.Voter = v
		}
		for i := l.First; l.Silent && i <= l.Last; i++ {
			term, ok := of.durable.term(raft.Index(i))
			if !ok && raft.Index(i) <= of.durable.base { // its snapshot stands for it
				term, ok = w.check.committed[i-1].term, true
			}
			if ok && r != nil && r.durable.holds(raft.Index(i), term) {
				atlas.Hold(v, i)
			}
		}
		there := func(h *server) bool { return h.record == r && !h.gone }
		if r == nil || !slices.ContainsFunc(w.hosts, there) {
			atlas.Note(simdisk.Loss{Voter: v, Silent: l.Silent, First: l.First, Last: l.Last})
		} else if r.rot != nil {
			lost := r.rot.loss
			lost.Voter = v
			atlas.Note(lost)
		}
	}
	switch {
	case l.Voter >= 0:
		return atlas.Judge(l)
	case l.Silent:
		return simdisk.Unprotected // it may become a voter on the strength of what it had
	}
	return simdisk.Survives
}

// refusesRot says whether a start may be refused for damage, in words that name the file.
func (h *server) refusesRot(err error) bool {
	w, r := h.world, h.record.rot
	var damage *disk.DamageError
	if r == nil || h.store != nil || !errors.As(err, &damage) || damage.File == "" {
		return false
	}
	w.reach(markRotRefused)
	r.refused = true
	if !r.foreseen {
		r.foreseen = true
		w.disturb(w.random.spread(3*second), func() { w.seeTo(h) })
	}
	return true
}

// seeTo is what somebody does about a directory that is refused: the disk gets its bytes back from
// somewhere, or it is given up, and its node is to be replaced.
func (w *world) seeTo(h *server) {
	if h.record.rot == nil || h.up {
		return
	}
	h.record.rot.foreseen = false
	if w.plan.churn > 0 && h.disks.shelf == nil && w.random.below(2) == 0 {
		w.wipe(h)
		h.replaces = markReplacedWiped
		w.operators.ask(api.AdminRequest{Op: api.AdminReplace, Node: uint64(h.id)})
		return
	}
	h.repair()
}

// repair undoes the damage of a directory.
func (h *server) repair() {
	r := h.record.rot
	if r == nil || h.record.discarded {
		return
	}
	if h.up && h.core == nil && h.selfRepairs() { // it has read the damage
		h.crash(lifeKilled)
	}
	h.world.reachIf(r.refused, markRotRepaired)
	h.world.trace.line(h, "its disk is repaired")
	h.record.rot = nil
	h.mem.SetQuota(0) // a file may need more room than what was left of it
	for _, p := range r.places {
		h.mem.Put(p.File, r.whole.Content(p.File))
	}
}

// leaveDamaged leaves directories damaged, and their nodes ill, as long as the others decide
// without them. The rest are repaired.
func (w *world) leaveDamaged() {
	inForce := w.inForceAt(w.hosts)
	for _, h := range w.hosts {
		if h.ill = h.record.rot != nil && w.founded(); !h.ill || !w.enough(inForce) {
			h.ill = false
			h.repair()
		}
	}
}

// gotOver is told that a node has started. What was damaged is of no consequence any more, but for
// what may be missing.
func (h *server) gotOver(found *storage.Restored) {
	w, r, m := h.world, h.record.rot, &h.record.durable
	switch {
	case r == nil:
		return
	case r.loss.Silent && (m.last() < r.last.Index ||
		r.last.Term > 0 && !m.holds(r.last.Index, r.last.Term)):
		w.reach(markRotNewest)
		h.record.short = r.last
		w.trace.line(h, "silently loses its last writes")
	case strings.Contains(found.Torn, "skipped a snapshot"):
		w.reach(markRotSnapshot)
	default:
		w.reach(markRotHarmless)
	}
	h.record.rot = nil
}

// mayBeLeft says whether damage may have left a node with that log: what was not written last must
// all be there.
func (r *record) mayBeLeft(is *mirror) bool {
	had, loss := &r.durable, &r.rot.loss
	keeps := had.last()
	if loss.Silent && loss.First <= loss.Last {
		keeps = min(keeps, raft.Index(loss.First)-1)
	}
	for i := max(had.base, is.base) + 1; i <= keeps; i++ {
		if term, _ := had.term(i); !is.holds(i, term) {
			return false
		}
	}
	return is.last() >= keeps && (is.hard == had.hard ||
		slices.ContainsFunc(r.pending, func(a raft.Append) bool { return a.Hard == is.hard }))
}

// lostSince says whether an entry is on too few disks only because one lost it without a word after
// it had acknowledged it. Of four voters two must have it then: nobody without it is elected.
func (c *checker) lostSince(f *configuration, i raft.Index, term raft.Term) bool {
	had := func(r *record) bool {
		return r.durable.holds(i, term) || i <= r.short.Index && term == r.short.Term
	}
	return c.agree(f, had) && !c.agree(f, func(r *record) bool { return !r.durable.holds(i, term) })
}

// noticed are the words in which the engines say that a leader counts what its follower has lost.
var noticed = []string{"the leader counts entries that this disk has lost", "tocommit("}

// misses ends a node that learns in this way that its log lacks what it had. It does so at
// each start, until somebody else leads, who asks it what it has.
func (h *server) misses() {
	if p := recover(); p != nil {
		said, _ := p.(string)
		if !slices.ContainsFunc(noticed, func(s string) bool { return strings.Contains(said, s) }) {
			panic(p)
		}
		h.givesUp(said)
		return
	}
	m, end := &h.record.durable, h.record.short
	now, _ := m.term(end.Index)
	other := h.world.check.isCommitted(raft.Position{Index: end.Index, Term: now})
	if h.core != nil && m.last() >= end.Index && (m.holds(end.Index, end.Term) || other) {
		h.record.short = raft.Position{}
	}
}

// givesUp ends a node that says why it cannot go on.
func (h *server) givesUp(said string) {
	w := h.world
	w.trace.line(h, "stops: %s", said)
	h.node = nil // it answers nobody any more
	h.crash(lifeKilled)
	if h.record.short.Index > 0 {
		w.reach(markRotNoticed)
		w.always(w.random.between(100*ms, second), func() { w.handOver(h) })
	}
}

// handOver lets somebody else lead than who counts what a node has lost.
func (w *world) handOver(h *server) {
	l := w.leader()
	if l == nil || h.record.short.Index == 0 {
		return
	}
	for _, id := range w.check.inForce(&l.record.handed).Voters {
		if c := l.contact(id); c.out != nil && id != l.id && id != h.id && c.out.to.up {
			w.trace.line(l, "is asked to transfer leadership, so that a new leader probes the followers' "+
				"logs")
			l.transfer(id)
			return
		}
	}
}

// lossAt returns what damage to these places may remove from a directory. The records of the loss
// are indexes of the log. The directory must be valid, and is not changed.
func lossAt(dir disk.Dir, places []disk.Place) (simdisk.Loss, error) {
	e, err := wal.FindExposed(dir, places...)
	return simdisk.Loss{
		Silent: e.Groups > 0, First: uint64(e.First), Last: uint64(e.Last), Vote: e.Hard,
	}, err
}
