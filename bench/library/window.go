package library

import (
	"context"

	"github.com/drystone-store/drystone/bench/load"
)

// SlidingWindow implements [OrderedLog.Producer] for a library whose proposals are asynchronous.
// The returned call proposes size commands. Before each one it waits for the oldest proposal in the
// window, so that up to size commands stay in flight.
func SlidingWindow[Future comparable](
	size int, propose func(command []byte) (Future, error), wait func(Future) error,
) load.Call {
	var none Future
	window := make([]Future, size)
	return func(_ context.Context, key int) (err error) {
		for i, oldest := range window {
			if oldest != none {
				if err := wait(oldest); err != nil {
					return err
				}
			}
			if window[i], err = propose(newCommand((key + i) % load.Keys)); err != nil {
				return err
			}
		}
		return nil
	}
}
