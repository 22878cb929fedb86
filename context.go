package drystone

import (
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Context is where an operation runs. It has what differs from run to run, and is the same on every
// node: use it in place of time.Now and of package rand. In a unit test a literal will do.
type Context struct {
	// Op numbers the writes of a cluster. No two have the same, so it is an id for what the operation
	// makes, and a fencing token: a later one is greater.
	Op uint64
	// LogTime is the time since the cluster began. It never goes back. After all nodes were down
	// together, it goes on from the last entry of the log.
	// Leases and timers go by it. A read sees it, and Now, as of the last write or timer.
	LogTime time.Duration
	// Now is the date and time, in UTC, of the node that led at that moment. It is as wrong as that
	// node's clock, and can go back. So it is for records and dates, and LogTime for how long
	// something lasts.
	Now time.Time
	// Version is the highest version of the application that all members know: see App.Upgrade.
	Version int

	random *rand.Rand
}

// Rand returns random numbers, which are the same on every node. They are no secret to anybody.
func (c *Context) Rand() *rand.Rand {
	if c.random == nil {
		c.random = rand.New(rand.NewPCG(c.Op, uint64(c.LogTime)))
	}
	return c.random
}

// None is the type of an input or a result that there is none of. It is nil.
type None *struct{}

// Error is why an operation refused, or why a call has no result. An operation returns one with
// Status, Code and Title:
//
//	var ErrNoKey = &drystone.Error{Status: 404, Code: "no_such_key", Title: "no such key"}
//
// Its caller gets an equal one: errors.Is(err, ErrNoKey) compares codes, and is false for an error
// of the cluster that has the same one. Any other error of an operation reaches its caller with the
// code "refused" and status 409.
type Error = client.Error
