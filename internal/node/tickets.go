package node

import (
	"iter"

	"github.com/drystone-store/drystone/internal/core/replica"
)

// tickets assigns ascending tickets to submissions, and finds a submission by its ticket. The low
// bits of a ticket are its place in a table, and tickets whose place is taken are skipped. So the
// calls of one round lie side by side, and need no hashing. The zero value is empty.
type tickets struct {
	places []*submission // the length is a power of two, and at most half are taken
	count  int
	last   replica.Ticket
}

const minPlaces = 64

func (t *tickets) place(of replica.Ticket) **submission {
	return &t.places[int(of)&(len(t.places)-1)]
}

// add sets the ticket of s.
func (t *tickets) add(s *submission) {
	if t.count++; 2*t.count > len(t.places) {
		old := *t
		t.places = make([]*submission, max(minPlaces, 2*len(t.places)))
		for moved := range old.all() {
			*t.place(moved.ticket) = moved
		}
	}
	for t.last++; *t.place(t.last) != nil; {
		t.last++
	}
	s.ticket, *t.place(t.last) = t.last, s
}

// find returns the submission with a ticket, or nil.
func (t *tickets) find(of replica.Ticket) *submission {
	if t.count == 0 {
		return nil
	}
	if s := *t.place(of); s != nil && s.ticket == of {
		return s
	}
	return nil
}

func (t *tickets) remove(s *submission) {
	*t.place(s.ticket) = nil
	t.count--
}

// all yields the submissions. The caller may remove them meanwhile.
func (t *tickets) all() iter.Seq[*submission] {
	return func(yield func(*submission) bool) {
		for _, s := range t.places {
			if s != nil && !yield(s) {
				return
			}
		}
	}
}
