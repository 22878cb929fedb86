package keyspace

import "github.com/drystone-store/drystone/internal/base/persistent/btree"

// To a Redis client, every stack is a list. But a stack that is not List.Transient is one of
// drystone's own queues, with jobs or settings that such a client does not expect to delete.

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

// Clear is like Delete, but leaves an empty stack in place of one that has a limit or a pause. That
// stack keeps both, and its token bucket. To Redis clients, an empty stack does not exist.
func (e *Editor) Clear(o *Object) {
	if !e.Rules.DeleteKeepsLimit || o.List == nil || !o.List.Limited() && !o.List.Paused() {
		e.Delete(o)
		return
	}
	kept := o.List.marks & (limitedMark | pausedMark)
	limiter := e.stacks.limiter(o.List)
	e.Delete(o)
	l := e.setMarks(e.CreateStack(o.Name), kept)
	if l.Limited() {
		e.stacks.addLimiter(l, limiter)
	}
}
