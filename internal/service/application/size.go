package application

import (
	"runtime"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// Measure freezes the application's state, and returns a function that counts its saved bytes.
func (m *Machine) Measure() func(canceled func() error) uint64 {
	state := m.freeze()
	write := state.WriteTo
	if frozen, ok := state.(*exact.Frozen); ok {
		write = frozen.WriteUnsorted
	}
	return func(canceled func() error) uint64 {
		saved := byteCounter{canceled: canceled}
		// A state that cannot be saved stops the node at its next snapshot, which reports why.
		_, _ = write(&saved)
		return saved.bytes
	}
}

// SetHeapTight sets whether the node's heap lacks room for a further copy of the state. Meanwhile
// the node takes no part in comparisons of states that need a copy, and takes no checkpoint only to
// shorten a rollback: a snapshot or a measurement may still hold the previous one.
func (m *Machine) SetHeapTight(tight bool) {
	if m.heapTight = tight; tight && m.stateHash != nil && m.stateHash.state != nil {
		m.stateHash = nil
	}
}

// byteCounter counts the bytes that are written to it.
type byteCounter struct {
	bytes    uint64
	canceled func() error // its error fails a write; may be nil
}

func (c *byteCounter) Write(b []byte) (int, error) {
	if c.canceled != nil {
		if err := c.canceled(); err != nil {
			return 0, err
		}
	}
	c.bytes += uint64(len(b))
	return len(b), nil
}

// collectIfTight frees a copy of the state that was just dropped, before the next one is built. A
// concurrent collection would be too late: the heap has no room for both.
func (m *Machine) collectIfTight() {
	if m.heapTight {
		runtime.GC()
	}
}
