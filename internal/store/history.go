package store

import (
	"bytes"
	"strings"

	"github.com/drystone-store/drystone/internal/statemachine"
)

// Change is a put, a deletion or an expiry of a key.
type Change struct {
	Op    uint64
	Part  uint64 // numbers the changes of one op, from 1
	Event Event
	Key   string
	Value []byte // after a Put; it must not be modified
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
	// Changed receives all changes of one or more ops, in order. The slice is valid for the call.
	Changed([]Change)
	// Restored reports changes that are not known one by one: a snapshot has replaced the store, or
	// a Flush has deleted many keys. lastOp is the op of the last change.
	Restored(lastOp uint64)
}

// Observe sets the observer of the store. Call it before the first command.
func (s *Store) Observe(o Observer) { s.history.observer = o }

// history collects the changes of the command that is being applied. Only last is replicated: by it
// a node that restores a snapshot knows whether its watchers have missed a change.
type history struct {
	last     uint64 // the op of the last change
	observer Observer
	pending  []Change // a transaction that fails drops its part of them
	gap      bool     // the command has changed more keys than it reports
}

const historySeed = 0x68697374 // "hist"

func hashOfLast(op uint64) uint64 {
	if op == 0 { // there was no change
		return 0
	}
	return statemachine.Mix(historySeed, op)
}

func (s *Store) setLastChange(op uint64) {
	s.hash += hashOfLast(op) - hashOfLast(s.history.last)
	s.history.last = op
}

// copyOf returns a copy of a value for note, unless the change will have no observer.
func (h *history) copyOf(value []byte) []byte {
	if h.observer == nil {
		return nil
	}
	return bytes.Clone(value)
}

// note records a change. It keeps value.
func (s *Store) note(op uint64, event Event, key string, value []byte) {
	h := &s.history
	s.setLastChange(op)
	if event != Put {
		s.bury(key)
	}
	if h.observer == nil {
		return
	}
	part := uint64(1)
	if n := len(h.pending); n > 0 && h.pending[n-1].Op == op {
		part = h.pending[n-1].Part + 1
	}
	h.pending = append(h.pending, Change{op, part, event, strings.Clone(key), value})
}

// maxPendingKept is how many changes the history keeps memory for between commands.
const maxPendingKept = 1024

// publish passes the recorded changes to the observer. They are final by now.
func (h *history) publish() {
	if h.gap {
		h.gap, h.pending = false, nil
		h.restored(h)
	}
	if len(h.pending) == 0 {
		return
	}
	h.observer.Changed(h.pending)
	clear(h.pending)
	if h.pending = h.pending[:0]; cap(h.pending) > maxPendingKept {
		h.pending = nil
	}
}

// restored takes over the observer of the store that a snapshot replaces.
func (h *history) restored(old *history) {
	if h.observer = old.observer; h.observer != nil {
		h.observer.Restored(h.last)
	}
}
