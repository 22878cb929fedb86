package client

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"
)

// The cluster need only remember the writes that a client may still repeat. So the client makes its
// keys in slots: slot:NAME:NUMBER. A slot has one write at a time, and the next one has a higher
// number. That tells the cluster that the client has the reply to the previous write. The new reply
// replaces the old one, and a late copy of the previous write is refused.

// idleSlots is how many unused slots there are before one is used again. The cluster still knows
// the last write of each.
const idleSlots = 256

// lightReply is the largest reply in bytes that may stay in an unused slot. A slot with a larger
// one is used again first.
const lightReply = 1024

// slot has one write at a time. Another call uses it when that has its final answer.
type slot struct {
	name  string
	last  uint64
	reply int     // size of the last reply in bytes, which the cluster keeps
	owner *Client // whose write has that reply, if it is above lightReply
}

// stored notes that the cluster keeps a new reply in the slot.
func (s *slot) stored(c *Client, bytes int) {
	if s.reply, s.owner = bytes, nil; bytes > lightReply {
		s.owner = c
	}
}

// The number of a write is its time in ms, followed by random bits. The start of the slot's name
// announces that to the cluster, which can then tell an expired key from one that never arrived.
const (
	timedSlotMarker = "TIME"
	slotRandomBits  = 22
)

// next returns the key of the slot's next write. The numbers grow by random steps. Otherwise two
// copies of a process, for example in a cloned virtual machine, would give different writes the
// same key.
func (s *slot) next() string {
	var chance [8]byte
	rand.Read(chance[:])
	step := 1 + binary.LittleEndian.Uint64(chance[:])>>(64-slotRandomBits)
	if s.name == "" || s.last > math.MaxUint64-step {
		*s = slot{name: timedSlotMarker + rand.Text()[len(timedSlotMarker):]}
	}
	s.last = max(s.last, uint64(max(0, time.Now().UnixMilli()))<<slotRandomBits)
	s.last += step
	var digits [20]byte
	return "slot:" + s.name + ":" + string(strconv.AppendUint(digits[:0], s.last, 10))
}

// slots has the unused slots. All clients of a process share them, because many programs make a new
// client for each call.
type slots struct {
	mu    sync.Mutex
	light []slot // the one that is unused for the longest time comes first
	first int    // of light
	heavy []slot // with large replies; these are used first
}

var resting slots

func (s *slots) take() (free slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.heavy); n > 0 {
		free = s.heavy[n-1]
		s.heavy = slices.Delete(s.heavy, n-1, n)
	} else if len(s.light)-s.first >= idleSlots {
		free = s.light[s.first]
		if s.first++; s.first == idleSlots {
			s.light, s.first = append(s.light[:0], s.light[s.first:]...), 0
		}
	}
	return free
}

func (s *slots) put(free slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if free.reply > lightReply {
		s.heavy = append(s.heavy, free)
	} else {
		s.light = append(s.light, free)
	}
}

// detachFromSlot turns the request ID of a write that left no record in the cluster into an
// ordinary key. The caller may retry with it after the slot's next write, and the cluster would
// then refuse the slot's older number as forgotten.
func detachFromSlot(e *Error) {
	if e.Outcome == OutcomeNotApplied && !e.Refused && e.Code != codeFenced {
		e.RequestID += ":retry"
	}
}

// writeInSlot sends a write with a key that the client makes. If the outcome is unknown, the slot
// is never used again, so that the write can be repeated and settled like one with any other key.
func (c *Client) writeInSlot(ctx context.Context, k call, out any) (Meta, error) {
	for ; ; k.early = nil {
		s := new(resting.take())
		k.slot, k.key = s, s.next()
		meta, err := c.send(ctx, k, out)
		var e *Error
		switch {
		case errors.Is(err, ErrUnknown):
			c.unresolvedKeys.keep(k.key, err)
			return meta, err
		case errors.As(err, &e) && e.Code == codeReplyForgotten:
			continue // a copy of this process has used the slot since; nothing was done
		case err == nil && s.reply > hugeReply && !c.keepReplies:
			freeing, cancel := context.WithTimeout(ctx, freeTimeout)
			_ = c.free(freeing, s) // if it fails, the slot's next write or Close frees the reply
			cancel()
		}
		resting.put(*s)
		return meta, err
	}
}
