package drystone

import (
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/internal/service/application"
)

// Context gives an operation the time, a unique number and random numbers, with the same values on
// every node. Use it in place of time.Now and package rand. A unit test can pass a literal.
type Context struct {
	// Op is the sequence number of the write. It is unique in the cluster and increases with each
	// write, so it serves as an ID for whatever the operation creates, and as a fencing token.
	Op uint64

	// LogTime is the time since the cluster was created, in whole milliseconds. It is monotonic, so
	// use it for leases and timers. It does not advance while all nodes are down: after such an
	// outage it continues from the last log entry.
	//
	// A read sees LogTime and Now as of the last write or the last run of the timer, which may be
	// long ago. So let it return the time at which something expires, not the time that is left.
	LogTime time.Duration

	// Now is the wall-clock time that a majority of the nodes has reached, in UTC, to a second. It
	// can go backwards. Use it for timestamps and dates, and LogTime for durations.
	Now time.Time

	// Version is the version of the application's state, starting at 1. It rises once all members
	// run a release that declares a higher one: see [App.Upgrade].
	Version int

	random *rand.Rand
}

// Rand returns a generator that yields the same numbers on every node. It is seeded from Op and
// LogTime, so its numbers are predictable: do not use them for secrets.
func (c *Context) Rand() *rand.Rand {
	if c.random == nil {
		c.random = rand.New(rand.NewPCG(c.Op, uint64(c.LogTime)))
	}
	return c.random
}

func newContext(c application.Context) *Context {
	return &Context{Op: c.Op, LogTime: c.LogTime, Now: c.Now, Version: c.Version}
}
