package application

import (
	"io"
	"runtime"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// Measure freezes the application's state, and returns a function that counts its saved bytes.
func (m *Machine) Measure() func(canceled func() error) (uint64, error) {
	state := m.freeze()
	return func(canceled func() error) (uint64, error) {
		size, err := statemachine.Encode(&byteCounter{canceled: canceled}, func(w io.Writer) (err error) {
			if frozen, ok := state.(*exact.Frozen); ok {
				_, err = frozen.WriteUnsorted(w)
			} else {
				_, err = state.WriteTo(w)
			}
			return err
		})
		return uint64(size), err
	}
}

// SetHeapTight sets whether the node's heap lacks space for a further copy of the state. While
// tight is true, the node takes no part in state comparisons that need a copy. It also skips the
// checkpoints that would only shorten a future rollback. Such a checkpoint could be a further copy,
// because a snapshot or a measurement may still hold the previous one.
func (m *Machine) SetHeapTight(tight bool) {
	if m.heapTight = tight; tight && m.stateHash != nil && m.stateHash.state != nil {
		m.stateHash = nil
	}
	if tight {
		m.recorded = nil
	}
}

// byteCounter counts the bytes that are written to it.
type byteCounter struct {
	bytes    uint64
	canceled func() error // if it returns an error, Write fails with it; may be nil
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

// collectIfTight runs the garbage collector if the heap is tight. That frees a copy of the state
// that was just dropped, before the next copy is built. A concurrent collection would be too late,
// because the heap has no space for both copies.
func (m *Machine) collectIfTight() {
	if m.heapTight {
		runtime.GC()
	}
}
