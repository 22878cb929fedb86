package events

import (
	"sync"

	"github.com/drystone-store/drystone/raft"
)

// TellFault tells of a fault that begins, or with healed ends. fault is as in POST /v1/faults.
func (h *Hub) TellFault(id string, fault any, healed bool, text string) {
	h.Tell(Fault{ID: id, Fault: fault, Healed: healed, Text: text})
}

// losses bounds how many lost messages are told.
type losses struct {
	mu    sync.Mutex
	meter meter
	at    int64 // when the meter was set
}

// TellLost tells of a message that was lost on purpose, unless there are too many. It leaves out
// those of the indexes that the others leave out.
func (h *Hub) TellLost(m *raft.Message, why string) {
	index, always := rare(m)
	l, at := &h.losses, now()
	l.mu.Lock()
	if at-l.at >= meterEvery {
		l.meter.set(mostTold)
		l.at = at
	}
	takes := always || l.meter.takes(index)
	l.mu.Unlock()
	if takes {
		h.Tell(Lost{messageOf(m), why})
	}
}
