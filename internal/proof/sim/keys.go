package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
)

// slot is a place for one write at a time, as package client has them: the next write in one has a
// higher number, and the log then needs to know nothing of the last one.
type slot struct {
	name string // "": none
	last uint64
}

// identity names the operation's attempt with a ticket in the log.
func (op *operation) identity(ticket string) api.Identity {
	id := api.Identity{Scope: op.scope, Key: op.key}
	switch s := op.session; {
	case s != nil:
		id.Scope = s.scope
	case op.key == "":
		id.Scope = ticket
	}
	if op.seq != 0 {
		id.Session, id.Seq, id.Ack = op.session.id, op.seq, op.session.ack()+op.early
		if op.shared {
			id.Ack = min(id.Ack, op.seq-1)
		}
	}
	return id
}

// identified says whether a repeat is told from a new request.
func (op *operation) identified() bool { return op.key != "" || op.seq != 0 }

// keyed gives a write a key, if it is to have one: now and then one that stood for another command
// and was freed.
func (c *clients) keyed(op *operation) {
	r := &c.random
	if !r.chance(c.world.plan.keyed) || c.inSlot(op) {
		return
	}
	op.key = "k" + strconv.Itoa(len(c.ops))
	n := len(c.freed)
	if n == 0 || op.session != nil || r.below(2) == 0 {
		op.scope = []string{"", "", "t1", "t2"}[len(c.ops)%4]
		return
	}
	key := c.freed[n-1]
	c.freed = c.freed[:n-1]
	if c.promised[api.RequestID{Key: key}] == 0 {
		op.key, op.freed = key, true
		c.world.reach(markFreed)
	}
}

// giveToken lets a client move to a token between two attempts of a write that has taken effect
// without its knowledge. The retry must get the first reply. That does not hold for the key of a
// slot, even a freed one: a later write in the slot may have replaced the reply.
func (c *clients) giveToken(op *operation, tries int) {
	if tries%2 == 0 && op.done != nil && op.key != "" && op.scope == "" && op.session == nil &&
		!strings.HasPrefix(op.key, "slot:") && !op.shared {
		op.scope, op.moved = "t1", true
		c.world.reach(markMovedToToken)
	}
}

// inSlot gives a write a key of a slot; false if it is to have another one. Now and then the
// process has a copy, which has the slot too.
func (c *clients) inSlot(op *operation) bool {
	r := &c.random
	if c.world.Options.Seed%2 > 0 || r.below(8) == 0 {
		return false
	}
	if len(c.slots) == 0 {
		c.slots = append(c.slots, slot{name: fmt.Sprintf("%026d", len(c.ops))})
	}
	at := r.below(len(c.slots))
	op.slot = c.slots[at]
	if r.below(32) > 0 {
		c.slots = slices.Delete(c.slots, at, at+1)
	}
	op.slot.last += 1 + r.next()>>24
	op.key = fmt.Sprintf("slot:%s:%d", op.slot.name, op.slot.last)
	return true
}

// reuse gives a write the key of a recent one, or its number in a session, by mistake: it has
// another command, and so only one of them may ever be executed. With a key that may be either, if
// the other one is still under way; a number is taken only of one that was acknowledged.
func (c *clients) reuse(op *operation) bool {
	a := c.someAttempt()
	if a == nil {
		return false
	}
	x := &c.ops[a.op]
	if !x.identified() || x.kind != api.MachineCommand ||
		c.world.truth.SameUnguarded(x.command, op.command) ||
		x.freed || x.shared || x.moved || x.seq > 0 && x.outcome != api.Applied ||
		x.seq == 0 && c.promised[api.RequestID{Scope: x.scope, Key: x.key}] > 0 {
		return false
	}
	op.scope, op.key, op.session, op.seq = x.scope, x.key, x.session, x.seq
	op.shared, x.shared = true, true
	op.byID, op.waits = x.byID, op.waits && (x.waits || !x.byID)
	return true
}
