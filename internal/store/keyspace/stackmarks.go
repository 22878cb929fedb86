package keyspace

import "github.com/drystone-store/drystone/internal/base/persistent/btree"

// To a Redis client, every stack is a list. But a stack that is not List.Transient is one of
// drystone's own queues, with jobs or settings that such a client does not expect to delete.

// SetTransient sets List.Transient of a list that Change has returned.
func (e *Editor) SetTransient(l *List, transient bool) {
	e.stacks.editRecorded(l)
	e.stacks.recordTraits(l)
	l.marks = l.marks.with(transientMark, transient)
	e.stacks.edited(l)
}

// MarkNative records that an operation of the HTTP API has used a list, which makes List.RedisOnly
// false. Use the list that it returns in place of l.
func (e *Editor) MarkNative(l *List) *List {
	if l.RedisOnly() && e.Rules.JobDetails {
		return e.setMarks(l, l.marks|nativeMark)
	}
	return l
}

// SetPaused sets List.Paused. Pausing or resuming clears List.Transient.
func (e *Editor) SetPaused(l *List, paused bool) {
	if paused != l.Paused() {
		l = e.setMarks(l, (l.marks&limitedMark).with(pausedMark, paused))
		// Offer on a pause too: blocked pops can take the items that woken reserves no longer may.
		e.Offer(l.name, int(l.Size()))
	}
}

func (e *Editor) setMarks(l *List, m marks) *List {
	l = e.own(l)
	e.stacks.edit(l)
	l.marks, e.hasAges, e.tracked = m, true, true
	e.stacks.edited(l)
	return l
}

// LeasedStacks returns the number of stacks that have leases. HasQueuedJobs may visit them all.
func (k *Keyspace) LeasedStacks() int { return btree.Len(&k.stacks.reserved.Map) }

// HasQueuedJobs reports whether a stack that is not List.Transient has a job in any state. That
// includes a stack that has expired, and awaits its removal.
func (k *Keyspace) HasQueuedJobs() bool {
	if k.stacks.queues > 0 {
		return true
	}
	for name := range btree.All(&k.stacks.reserved.Map) {
		if l, _ := k.stacks.byName.Get(name); !l.Transient() {
			return true
		}
	}
	return false
}

// HasNativeState reports whether the database has a native key (Object.IsNative), or a stack with
// List.HasSettings. That includes whatever has expired, and awaits its removal.
func (k *Keyspace) HasNativeState() bool {
	c := &k.stacks
	return k.nativeKeys > 0 || c.paused > 0 || c.limiters.Len() > 0 || c.keptTimers.Len() > 0
}

// HasSettings reports whether the stack has a limit, a pause or kept names. They apply to its
// future jobs, so they matter even while the stack is empty.
func (l *List) HasSettings() bool { return l.Limited() || l.Paused() || l.kept != nil }

// Clear is like Delete, but leaves an empty stack in place of one with List.HasSettings. That stack
// keeps the settings, and its token bucket. To Redis clients, an empty stack does not exist.
func (e *Editor) Clear(o *Object) {
	if !e.Rules.DeleteKeepsLimit || o.List == nil || !o.List.HasSettings() {
		e.Delete(o)
		return
	}
	marks := o.List.marks & (limitedMark | pausedMark)
	limiter := e.stacks.limiter(o.List)
	var names *keptNames
	if e.Rules.DeleteKeepsNames {
		names = o.List.kept.fork() // a snapshot or a rollback may still need the deleted list
	}
	e.Delete(o)
	if marks == 0 && names == nil {
		return
	}
	l := e.setMarks(e.CreateStack(o.Name), marks)
	if l.Limited() {
		e.stacks.addLimiter(l, limiter)
	}
	if names != nil {
		e.stacks.editKept(l, func() {
			l.expand()
			l.kept = names
		})
	}
}
