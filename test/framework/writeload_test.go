package framework

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// writeLoad sends writes with unique IDs from concurrent callers, and records the outcome of each.
type writeLoad struct {
	t       *testing.T
	cancel  context.CancelFunc
	callers sync.WaitGroup

	mu       sync.Mutex
	recorded *sync.Cond       // signals a new element of outcomes
	outcomes map[string]error // by ID
}

// startWriteLoad starts callers that call write until the load is stopped, with a pause between
// two calls. Each call must return within a timeout of its own.
func startWriteLoad(
	t *testing.T, callers int, pause time.Duration, write func(caller int, id string) error,
) *writeLoad {
	ctx, cancel := context.WithCancel(t.Context())
	l := &writeLoad{t: t, cancel: cancel, outcomes: map[string]error{}}
	l.recorded = sync.NewCond(&l.mu)
	for caller := range callers {
		l.callers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				id := fmt.Sprintf("%d-%d", caller, n)
				l.record(id, write(caller, id))
				time.Sleep(pause)
			}
		})
	}
	t.Cleanup(l.stop)
	return l
}

func (l *writeLoad) record(id string, outcome error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outcomes[id] = outcome
	l.recorded.Broadcast()
}

// await returns as soon as that many further writes have ended, so others are still in flight.
func (l *writeLoad) await(writes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	want := len(l.outcomes) + writes
	for len(l.outcomes) < want {
		l.recorded.Wait()
	}
}

// stop waits for the writes in flight, and starts no others.
func (l *writeLoad) stop() {
	l.cancel()
	l.callers.Wait()
}

// count returns the number of writes whose outcome matches target. A nil target counts the
// acknowledged writes.
func (l *writeLoad) count(target error) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, outcome := range l.outcomes {
		if errors.Is(outcome, target) {
			n++
		}
	}
	return n
}

// check compares the outcomes of a stopped load with counts, which holds how often a node has
// executed each ID. It fails the test for an error of a write that is not among the allowed ones.
// Only a write with an unknown outcome may be either executed or not.
func (l *writeLoad) check(node uint64, counts map[string]int, allowed ...error) {
	l.t.Helper()
	var faults []string
	for id, outcome := range l.outcomes {
		isAllowed := outcome == nil
		for _, err := range allowed {
			isAllowed = isAllowed || errors.Is(outcome, err)
		}
		isCorrect := counts[id] == 0
		switch {
		case outcome == nil:
			isCorrect = counts[id] == 1
		case errors.Is(outcome, drystone.ErrUnknown):
			isCorrect = counts[id] <= 1
		}
		if !isAllowed || !isCorrect {
			faults = append(faults, fmt.Sprintf("%s returned %v, and ran %d times", id, outcome, counts[id]))
		}
	}
	for id := range counts {
		if _, ok := l.outcomes[id]; !ok {
			faults = append(faults, id+" ran, but is not a write of the load")
		}
	}
	if len(faults) > 0 {
		l.t.Errorf("node %d: %d of %d writes are wrong, such as %q",
			node, len(faults), len(l.outcomes), faults[:min(3, len(faults))])
	}
}
