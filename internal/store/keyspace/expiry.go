package keyspace

import (
	"encoding/binary"
	"iter"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// LongestTTL is the maximum TTL, in ms. It keeps sums of times from overflowing.
const LongestTTL = 1 << 62

// Applying a log entry begins with the expiry of objects and leases. These constants limit how many
// expire in one entry, and the cost of that work.
const (
	MaxExpired    = 1024
	maxExpiryCost = 4 << 20
)

// A key of Keyspace.due or Keyspace.wallDue is a deadline in 8 bytes, a tag, and the name of an
// object or a lease.
const dueHeadBytes = 9

func splitDue(due []byte) (at uint64, of Type, name string) {
	return binary.BigEndian.Uint64(due), Type(due[dueHeadBytes-1]), string(due[dueHeadBytes:])
}

// schedule adds the deadline of an object or a lease to its index if times is 1, and removes it
// if times is -1. It does nothing if at is 0, which means no deadline.
func (k *Keyspace) schedule(of Type, name string, at uint64, times int) {
	if at == 0 {
		return
	}
	head := binary.BigEndian.AppendUint64(make([]byte, 0, dueHeadBytes), at)
	due := string(append(head, byte(of))) + name
	index := &k.due
	if at >= wallBase {
		index = &k.wallDue
	}
	if times > 0 {
		index.Set(due, nil)
	} else {
		index.Delete(due)
	}
	k.dueBytes += uint64(times) * uint64(len(due)+rowBytes)
}

// Due returns the log time at which Expire next has work, or 0 if nothing is scheduled.
func (d *Databases) Due() uint64 {
	at, _ := d.firstExpiry()
	at = earlier(at, firstTime(&d.byNumber[0].stacks.keptTimers.Packed))
	at = earlier(at, firstTime(&d.byNumber[0].stacks.refillTimers.Packed))
	return earlier(at, d.byNumber[0].stacks.nextDelivery())
}

// firstExpiry returns the earliest nextExpiry, and the lowest database that has it.
func (d *Databases) firstExpiry() (at uint64, database int) {
	for n := range d.active.each {
		next, _ := d.nextExpiry(d.byNumber[n])
		if first := earlier(at, next); first != at {
			at, database = first, n
		}
	}
	return at, database
}

// selectOverdue selects the database with the earliest deadline, and reports whether it has passed.
func (e *Editor) selectOverdue() bool {
	at, database := e.firstExpiry()
	e.Select(database)
	return e.Expired(at)
}

// nextExpiry returns the log time at which an object expires or a lease ends next in a database,
// or 0. It also returns the index that has this deadline.
func (d *Databases) nextExpiry(k *Keyspace) (at uint64, index *undoRows) {
	logAt := firstDeadline(&k.due)
	at = earlier(logAt, d.LogTimeOf(firstDeadline(&k.wallDue)))
	if at == logAt {
		return at, &k.due
	}
	return at, &k.wallDue
}

// dueLen returns the number of objects and leases that have a deadline.
func (k *Keyspace) dueLen() int { return k.due.Len() + k.wallDue.Len() }

// Volatile returns the number of objects that have a deadline.
func (k *Keyspace) Volatile() int { return k.dueLen() - k.stacks.leases.Len() }

// Expired reports whether a deadline has passed. A deadline of 0 never passes.
func (e *Editor) Expired(deadline uint64) bool {
	return deadline > 0 && e.LogTimeOf(deadline) <= e.Now
}

// Overdue iterates over the objects and leases that have expired but are not yet removed. For each
// it yields the cost of visiting it, and whether it is a non-empty object.
func (e *Editor) Overdue() iter.Seq2[int, bool] {
	return func(yield func(cost int, filled bool) bool) {
		for _, index := range [...]*undoRows{&e.due, &e.wallDue} {
			for due := range index.All() {
				at, of, name := splitDue(due)
				if !e.Expired(at) {
					break
				}
				var o Object
				e.stored(name, &o)
				if !yield(TouchCost+len(due), of == o.Type && !o.Empty) {
					return
				}
			}
		}
	}
}

// Expire deletes expired objects and ends expired leases, in the order of their deadlines. Each
// uses one op. It then delivers the delayed items that are due, expires kept names, and refills
// rate limits. Work beyond the limits of one entry, such as MaxExpired, is left to later entries.
func (e *Editor) Expire(ctx *statemachine.Context) {
	e.Begin(ctx)
	if !e.Rules.BoundedExpiry {
		e.expireAll()
		return
	}
	e.FollowWallClock(ctx)
	for n := 0; n < MaxExpired && e.Cost < maxExpiryCost && e.selectOverdue(); n++ {
		e.Op++
		e.expireFirst()
	}
	e.FollowWallClock(ctx) // a step back may have waited for these removals
	e.Select(0)
	e.deliverDue(ctx)
	e.expireKeptNames()
	e.refillDue()
}

// CountDeadline notes that the command has set a deadline.
func (e *Editor) CountDeadline() { e.deadlines++ }

// KeepUp expires one overdue object or lease for each deadline that the command has set, under the
// command's op. That keeps clients from creating expiring keys faster than they are removed. It may
// select another database.
func (e *Editor) KeepUp() {
	for ; e.deadlines > 0 && e.Cost < maxExpiryCost && e.selectOverdue(); e.deadlines-- {
		e.expireFirst()
	}
}

// expireFirst expires the object or lease with the earliest deadline, which must have passed.
func (e *Editor) expireFirst() {
	_, index := e.nextExpiry(e.Keyspace)
	if _, of, name := splitDue(index.First()); of == leaseRow {
		e.endLease(name)
	} else if e.byNumber[0].small.used() == 0 {
		e.vacate(name)
	} else {
		before := e.Usage()
		e.vacate(name)
		e.RefundSmallReserve(before)
	}
}

// vacate removes the object of a name if it has expired. A write calls it before it uses the name,
// so that watchers get the expiry once, and before the write.
func (e *Editor) vacate(name string) {
	if e.dueLen() == 0 {
		return
	}
	var o Object
	if e.stored(name, &o) && e.Expired(o.Expires) {
		e.NotePurge(name, o.Type)
		o.in.remove(e, name, Expired)
	}
}
