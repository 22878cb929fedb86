package node

import (
	"iter"

	"github.com/drystone-store/drystone/internal/core/replica"
)

// ticketTable assigns ascending tickets to attempts, and finds an attempt by its ticket. The low
// bits of a ticket are its slot in the table, and a ticket whose slot is occupied is skipped. So
// the attempts of one batch lie side by side, and need no hashing. The zero value is empty.
type ticketTable struct {
	slots      []*Attempt // the length is a power of two, and at most half of the slots are occupied
	count      int
	lastTicket replica.Ticket
}

const minSlots = 64

func (t *ticketTable) slotOf(ticket replica.Ticket) int { return int(ticket) & (len(t.slots) - 1) }

// add stores an attempt, and sets its ticket.
func (t *ticketTable) add(a *Attempt) {
	t.count++
	if 2*t.count > len(t.slots) {
		t.grow()
	}
	t.lastTicket++
	for t.slots[t.slotOf(t.lastTicket)] != nil {
		t.lastTicket++
	}
	a.ticket = t.lastTicket
	t.slots[t.slotOf(a.ticket)] = a
}

// grow doubles the number of table slots.
func (t *ticketTable) grow() {
	old := *t
	t.slots = make([]*Attempt, max(minSlots, 2*len(t.slots)))
	for a := range old.all() {
		t.slots[t.slotOf(a.ticket)] = a
	}
}

// find returns the attempt with the given ticket, or nil.
func (t *ticketTable) find(ticket replica.Ticket) *Attempt {
	if t.count == 0 {
		return nil
	}
	if a := t.slots[t.slotOf(ticket)]; a != nil && a.ticket == ticket {
		return a
	}
	return nil
}

func (t *ticketTable) remove(a *Attempt) {
	t.slots[t.slotOf(a.ticket)] = nil
	t.count--
}

// all yields the attempts. The caller may remove attempts during the iteration.
func (t *ticketTable) all() iter.Seq[*Attempt] {
	return func(yield func(*Attempt) bool) {
		for _, a := range t.slots {
			if a != nil && !yield(a) {
				return
			}
		}
	}
}
