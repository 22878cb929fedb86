package torture

import (
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// jobStep draws an operation with delays or priorities. It lets only a few delays and leases be
// pending at a time, because the linearizability check must try each order in which they can end.
func (c *loadClient) jobStep(in set, value string) history.Step {
	stack, count := in.stack(), 1+c.random.IntN(3)/2
	if c.random.IntN(2) == 0 {
		stack = in.urgent()
	}
	s := history.Step{Do: history.Push, Args: history.Args{Stack: stack}}
	switch n := c.random.IntN(10); {
	case n == 9 && c.random.IntN(2) == 0:
		if s.Do = history.Resume; c.random.IntN(5) == 0 {
			s.Do = history.Pause
		}
	case n < 6 && c.leases[in.urgent()] > 0:
		return c.settle(in.urgent())
	case n < 4 && c.mayStartTimers():
		s.Do, s.Args = history.ReserveMany, c.withLease(history.Args{
			Stacks: []string{in.urgent(), in.stack()}, Count: count,
		})
	case n < 6 && (c.delayed.Stack == in.stack() || c.delayed.Stack == in.urgent()):
		s.Do, s.Args, c.delayed = history.Cancel, c.delayed, history.Args{}
	case n < 5 || !c.mayStartTimers():
		s.Do = history.Delayed
	default:
		s.Values, s.DelayMs = []string{value, value + ".1"}[:count], c.shortMs()
	}
	return s
}

// mayStartTimers reports whether the client may start new delays or leases, which is the case once
// the previous ones have had time to end. If it returns true, it records the current time as their
// start. This bounds the number of pending delays and leases, whatever the rate of requests.
func (c *loadClient) mayStartTimers() bool {
	if time.Since(c.timersStarted) < longestMs*time.Millisecond {
		return false
	}
	c.timersStarted = time.Now()
	return true
}

// withLease adds a lease to the arguments of a reserve, and sometimes a backoff.
func (c *loadClient) withLease(a history.Args) history.Args {
	if a.LeaseMs = c.shortMs(); c.random.IntN(3) == 0 {
		a.BackoffMs, a.MaxBackoffMs = c.shortMs()/2, longestMs
	}
	return a
}

// useWallClock sometimes replaces the relative delay of a push with a wall-clock time.
func (c *loadClient) useWallClock(a *history.Args) {
	if a.DelayMs > 0 && c.random.IntN(4) == 0 {
		at := time.Now().Add(time.Duration(a.DelayMs) * time.Millisecond)
		a.At, a.DelayMs = at.UTC().Format(time.RFC3339Nano), 0
	}
}

// rememberJobs stores the leases that a batch has returned, and the last delayed item in a
// response, so that the client can later acknowledge or cancel them.
func (c *loadClient) rememberJobs(a *history.Args, r *history.Result) {
	for _, id := range r.IDs {
		c.delayed = history.Args{Stack: a.Stack, ID: id}
	}
	for _, item := range r.Items {
		if item.Lease > 0 {
			c.leases[item.Stack] = item.Lease
		} else {
			c.delayed = history.Args{Stack: a.Stack, ID: item.ID}
		}
	}
}
