package application

import (
	"bytes"
	"io"
	"math"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A state with App.Freeze may hold anything, such as a cache, or an int in an interface that is
// restored as a float64. So two such states are compared by what their snapshots restore.

// confirmations is how often a state must be saved and restored with the same result, before a
// difference from another state counts. Go repeats the order of a small map in 7 of 8 loops.
const confirmations = 200

// saveState returns the encoding of a state, without the header of a snapshot. It returns false if
// the encoder fails, or writes more than maxBytes.
func (a *App) saveState(state any, maxBytes int) (saved []byte, ok bool) {
	to := &boundedBuffer{maxBytes: maxBytes}
	_, err := statemachine.Encode(to, func(w io.Writer) (err error) {
		if a.Freeze != nil {
			_, err = a.Freeze(state).WriteTo(w)
		} else {
			_, err = a.stateType.Freeze(state).WriteTo(w)
		}
		return err
	})
	return to.bytes, err == nil
}

// loadState decodes the result of saveState, and returns nil if that fails.
func (a *App) loadState(saved []byte) any {
	state := a.newState()
	var err error
	if a.Restore != nil {
		err = a.Restore(state, bytes.NewReader(saved))
	} else {
		err = a.stateType.Read(bytes.NewReader(saved), state)
	}
	if err != nil {
		return nil
	}
	return state
}

// differBySnapshots returns where the snapshots of two states differ.
func (a *App) differBySnapshots(one, other any) (path string, differ bool) {
	saved, ok := a.saveState(one, math.MaxInt)
	if !ok {
		return "", false
	}
	return a.differFromSaved(saved, other)
}

// differFromSaved returns where a state differs from a result of saveState. It reports no
// difference if it cannot tell.
func (a *App) differFromSaved(saved []byte, state any) (path string, differ bool) {
	current, ok := a.saveState(state, math.MaxInt)
	if !ok || bytes.Equal(saved, current) {
		return "", false
	}
	one, other := a.loadState(saved), a.loadState(current)
	switch {
	case one == nil || other == nil:
		return "", false
	case a.Freeze == nil:
		return a.stateType.Differ(one, other)
	}
	if path, differ = findDifference(one, other); !differ || !a.alwaysRestoresAs(state, other) {
		return "", false
	}
	_, isUnstable := findDifference(one, a.loadState(saved)) // the decoder may read the clock
	return path, !isUnstable
}

// alwaysRestoresAs reports whether each snapshot of a state restores to the same value. That is not
// so if, for example, the encoder follows the order of a Go map, and the decoder builds a tree
// whose shape depends on that order.
func (a *App) alwaysRestoresAs(state, restored any) bool {
	for range confirmations {
		again, _ := a.saveState(state, math.MaxInt)
		if _, differ := findDifference(restored, a.loadState(again)); differ {
			return false
		}
	}
	return true
}

// boundedBuffer is a buffer whose Write fails beyond maxBytes.
type boundedBuffer struct {
	bytes    []byte
	maxBytes int
}

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if len(p) > b.maxBytes-len(b.bytes) {
		return 0, bytes.ErrTooLarge
	}
	b.bytes = append(b.bytes, p...)
	return len(p), nil
}
