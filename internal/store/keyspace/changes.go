package keyspace

import (
	"bytes"
	"strings"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// Change is a put, a deletion or an expiry of a key in database 0. Its key and a short value share
// chunks of memory with neighbouring changes. To keep a Change without keeping those chunks, use
// Detached.
type Change struct {
	Op    uint64
	Part  uint64 // numbers the changes of one op, from 1
	Event Event
	Key   string
	Value []byte // after a Put; it must not be modified
}

// Values of up to maxChunkedBytes are copied into chunks, to save an allocation for each.
const maxChunkedBytes, chunkBytes = 1 << 10, 16 << 10

// Detached returns a copy of the change that keeps no other change in memory.
func (c Change) Detached() Change {
	if c.Key = strings.Clone(c.Key); len(c.Value) <= maxChunkedBytes {
		c.Value = bytes.Clone(c.Value)
	}
	return c
}

// Event is what happened to a key.
type Event uint8

// What can happen to a key.
const (
	Put Event = iota
	Deleted
	Expired
)

// Observer receives the changes of keys, in the goroutine that applies the log. It must not block.
type Observer interface {
	// Changed receives all changes of one or more ops, in order. The slice is valid only during the
	// call.
	Changed([]Change)
	// Restored reports that keys have changed, without listing the changes: a snapshot has replaced
	// the keyspace, or a Flush has deleted many keys. lastOp is the op of the last change.
	Restored(lastOp uint64)
}

// Observe sets the observer. Call it before the first command.
func (e *Editor) Observe(o Observer) { e.observer = o }

// hashOfLastChange returns what Keyspace.lastChange adds to the keyspace's hash. That field is
// replicated, so that a node that restores a snapshot can detect whether its watchers have missed a
// change.
func hashOfLastChange(op uint64) uint64 {
	const seed = 0x68697374 // "hist"
	if op == 0 {
		return 0
	}
	return statemachine.Mix(seed, op)
}

// copyToNote returns a copy of value for Editor.note, or nil if no observer will receive the
// change.
func (e *Editor) copyToNote(value []byte) []byte {
	switch {
	case e.observer == nil || e.selected != 0:
		return nil
	case len(value) == 0 || len(value) > maxChunkedBytes:
		return bytes.Clone(value)
	case len(value) > len(e.chunk):
		e.chunk = make([]byte, chunkBytes)
	}
	n := copy(e.chunk, value)
	value, e.chunk = e.chunk[:n:n], e.chunk[n:]
	return value
}

// note records a change of a key for the observer. If the key was deleted or has expired, it also
// records that for WATCH. It keeps value without copying it.
func (e *Editor) note(event Event, key string, value []byte) {
	if event != Put {
		e.bury(key)
	}
	if e.selected != 0 {
		return
	}
	if e.lastChange, e.events = e.Op, e.events+1; e.observer == nil {
		return
	}
	part := uint64(1)
	if n := len(e.changes); n > 0 && e.changes[n-1].Op == e.Op {
		part = e.changes[n-1].Part + 1
	}
	e.changes = append(e.changes, Change{})
	c := &e.changes[len(e.changes)-1]
	c.Op, c.Part, c.Event, c.Key, c.Value = e.Op, part, event, key, value
}

// Publish passes the recorded changes to the observer. Call it only when they can no longer be
// rolled back.
func (e *Editor) Publish() {
	if e.gap && e.observer != nil {
		e.observer.Restored(e.byNumber[0].lastChange)
	} else if len(e.changes) > 0 {
		for i := range e.changes {
			c := &e.changes[i]
			c.Key = e.changedKeys.Clone(c.Key) // it may share memory with the names of other commands
		}
		e.observer.Changed(e.changes)
	}
	e.gap, e.changes = false, emptied(e.changes)
}

// Replace makes the editor work on d. If restored is true, it calls the observer's Restored.
func (e *Editor) Replace(d *Databases, restored bool) {
	*e = Editor{Databases: d, Keyspace: d.byNumber[0], observer: e.observer, lateness: e.lateness}
	e.Rules = rules.Of(0) // until Begin selects the rules of an entry
	e.gap = restored
	e.Publish()
}

// Succeed prepares restored data for use by a new cluster. Reserved items return to their stacks,
// even if they have reached their maximum of deliveries, because their workers have not failed. A
// watch cannot begin at an earlier op, because the old cluster may have reported changes that the
// restore has undone.
func (e *Editor) Succeed() {
	for e.stacks.leases.Len() > 0 {
		name := string(e.stacks.leases.First())
		l, _ := e.lease(name)
		l.MaxDeliveries = 0
		e.returnItem(name, l, 0)
		e.PassTurns()
	}
	e.lastChange, e.gap = e.Op, true
}
