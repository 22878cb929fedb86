package keyspace

import (
	"encoding/binary"
	"iter"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Kept names are a part of their List, like delayed items, so they are deleted and renamed with it
// in constant time. The only state outside the List is a timer for the name that expires first.

const (
	keptNameBytes  = 64  // the payload of a kept name, besides two copies of the name
	keptNamesBytes = 512 // the overhead of a stack with kept names, besides its name in the timer

	keptSeed = 0x6b657074 // "kept"
)

// KeptName is a unique name that stays taken for a time, whatever becomes of its job.
type KeptName struct {
	Until      uint64 // log time, ms
	Done       bool   // the job was acknowledged
	Deliveries uint64 // the job's deliveries, if it is done

	job uint64
	// imported is set by an import. The field job may then differ from the job's ID, because an import
	// assigns new IDs.
	imported bool
}

// Record encodes or decodes the row.
func (k *KeptName) Record(r *codec.Record) {
	r.Uvarint(&k.Until)
	r.Bool(&k.Done)
	r.Uvarint(&k.Deliveries)
	r.Uvarint(&k.job)
	r.Bool(&k.imported)
}

func splitKept(row []byte) (k KeptName) {
	_ = codec.Decode(row, &k) // it was encoded here
	return k
}

// belongsTo reports whether the name is kept for the given job, and not for another job with the
// same unique name.
func (k *KeptName) belongsTo(job Job) bool {
	return job.ID == k.job || k.imported && !k.Done && job.Keeps
}

func (k *KeptName) status() JobStatus {
	if k.Done {
		return JobStatus{Job{ID: k.job}, JobDone, k.Deliveries}
	}
	return JobStatus{Job: Job{ID: k.job}, State: JobRemoved}
}

// keptNames holds the kept names of one list.
type keptNames struct {
	byName  persistent.Packed
	byTime  persistent.Packed // a key for each name: KeptName.Until in 8 bytes, then the name
	payload uint64
	sum     uint64 // the sum of the rows' hashes
}

func (n *keptNames) fork() *keptNames {
	if n == nil {
		return nil
	}
	return &keptNames{n.byName.Fork(), n.byTime.Fork(), n.payload, n.sum}
}

// get returns a kept name, even if it has expired. n may be nil.
func (n *keptNames) get(name string) (KeptName, bool) {
	if n != nil {
		if row, found := n.byName.Get(name); found {
			return splitKept(row), true
		}
	}
	return KeptName{}, false
}

// countKept adds a kept name if times is 1, and removes it if times is -1. A name that is added
// must be new, and one that is removed must exist.
func (l *List) countKept(name string, k KeptName, times int) {
	if l.kept == nil {
		l.expand()
		l.kept = &keptNames{}
	}
	n := l.kept
	row := codec.Encode(make([]byte, 0, 16), &k)
	setOrDelete(&n.byName, name, row, times)
	setOrDelete(&n.byTime, idKey(k.Until)+name, nil, times)
	n.payload += uint64(times * (2*len(name) + keptNameBytes))
	n.sum += uint64(times) * statemachine.HashBytes(statemachine.HashString(keptSeed, name), row)
	if n.byName.Len() == 0 {
		l.kept = nil
	}
}

func (c *stacks) removeKept(l *List, name string) {
	if old, found := l.kept.get(name); found {
		c.countKept(l, name, old, -1)
	}
}

func (c *stacks) setKept(l *List, name string, k KeptName) {
	c.removeKept(l, name)
	c.countKept(l, name, k, 1)
}

// timer returns the log time at which the first name expires, or 0.
func (n *keptNames) timer() uint64 {
	if n == nil {
		return 0
	}
	return firstTime(&n.byTime)
}

// firstTime returns the time with which the first key of a map begins, or 0.
func firstTime(m *persistent.Packed) uint64 {
	if m.Len() == 0 {
		return 0
	}
	return binary.BigEndian.Uint64(m.First())
}

// editKept calls edit, which may change the kept names of a list that no fork shares, and then
// updates the sums and the timer.
func (c *stacks) editKept(l *List, edit func()) {
	before := l.kept.timer()
	c.editRecorded(l)
	edit()
	c.edited(l)
	moveTimer(&c.keptTimers, l.name, before, l.kept.timer())
}

// keptName returns a kept name of a list, unless it has expired.
func (e *Editor) keptName(l *List, name string) (KeptName, bool) {
	kept, found := l.kept.get(name)
	return kept, found && !e.Expired(kept.Until)
}

// KeptNames yields the kept names of a list that have not expired, in the order of the names.
func (e *Editor) KeptNames(l *List) iter.Seq2[string, KeptName] {
	return func(yield func(string, KeptName) bool) {
		if l.kept == nil {
			return
		}
		for name, row := range l.kept.byName.All() {
			if kept := splitKept(row); !e.Expired(kept.Until) && !yield(string(name), kept) {
				return
			}
		}
	}
}

// KeptCount returns the number of kept names, in constant time. An expired name still counts until
// it has been removed, as it does for the quota.
func (l *List) KeptCount() uint64 {
	if l.kept == nil {
		return 0
	}
	return uint64(l.kept.byName.Len())
}

// FreeName releases a kept name, and reports whether it was kept. It may replace the list with a
// copy, so do not use l afterwards.
func (e *Editor) FreeName(l *List, name string) bool {
	if _, found := e.keptName(l, name); !found {
		return false
	}
	e.Cost += len(name) + nameCost
	l = e.own(l)
	e.stacks.editKept(l, func() { e.stacks.removeKept(l, name) })
	return true
}

// keep adds a kept name to a list that no fork shares, and clears List.Transient. It also removes
// one expired name, if there is any, so that clients cannot add names faster than they are removed.
func (e *Editor) keep(l *List, name string, kept KeptName) {
	e.Cost += len(name) + nameCost
	if l.Transient() {
		e.setMarks(l, l.marks&pausedMark)
	}
	e.stacks.editKept(l, func() {
		e.stacks.setKept(l, name, kept)
		e.removeExpiredNames(l, 1)
	})
}

// markDone records that a job was acknowledged, if its stack keeps the name for it.
func (e *Editor) markDone(stack string, job Job, deliveries uint64) {
	l, _ := e.stacks.byName.Get(stack)
	if kept, found := e.keptName(l, job.Unique); found && kept.belongsTo(job) {
		done := KeptName{Until: kept.Until, Done: true, Deliveries: deliveries, job: job.ID}
		l = e.own(l)
		e.stacks.editKept(l, func() { e.stacks.setKept(l, job.Unique, done) })
	}
}

// expireKeptNames removes up to MaxExpired expired names. This limit is separate from the one for
// objects and leases, so that a backlog of names does not delay their expiry. The removal is
// invisible to clients, so it uses no op.
func (e *Editor) expireKeptNames() {
	timers := &e.stacks.keptTimers.Packed
	for left := MaxExpired; left > 0 && e.Expired(firstTime(timers)); {
		l, _ := e.stacks.byName.Get(string(timers.First()[8:]))
		l = e.own(l)
		e.stacks.editKept(l, func() { left -= e.removeExpiredNames(l, left) })
	}
}

func (e *Editor) removeExpiredNames(l *List, limit int) (removed int) {
	for ; removed < limit && e.Expired(l.kept.timer()); removed++ {
		e.stacks.removeKept(l, string(l.kept.byTime.First()[8:]))
	}
	return removed
}

func writeKept(k *Keyspace, w *codec.Writer, _ byte) {
	if k.stacks.keptTimers.Len() == 0 {
		return
	}
	for stack, l := range k.stacks.byName.From("") {
		if l.kept == nil {
			continue
		}
		w.Byte(byte(keptRow))
		w.String(stack)
		w.Uvarint(uint64(l.kept.byName.Len()))
		for name, row := range l.kept.byName.All() {
			w.Bytes(name)
			w.Bytes(row)
		}
	}
}

func readKept(e *Editor, r *codec.Reader, stack string, _ byte) {
	l, found := e.stacks.byName.Get(stack)
	if !found {
		r.Fail(errContradiction)
		return
	}
	e.stacks.editKept(l, func() {
		for left, last := r.Uvarint(), ""; left > 0 && r.Err() == nil; left-- {
			var kept KeptName
			name := r.String()
			if codec.Decode(r.Bytes(), &kept) != nil || name <= last || kept.Until == 0 {
				r.Fail(errContradiction)
				return
			}
			l.countKept(name, kept, 1)
			last = name
		}
	})
}
