package statemachine

import (
	"math/rand/v2"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Context holds the inputs of one call of a Machine. The machine does not change it, and returns
// its results in an Outcome.
type Context struct {
	Index    uint64 // the index of the log entry
	Op       uint64 // the command's sequence number (its op); outside Apply, the last applied op
	LogTime  uint64 // ms since the cluster began; all expiry uses this clock
	Settings api.Settings
	Members  []uint64 // the node IDs of the cluster; nil without Options.Members
	Voters   []uint64 // the members that vote; nil means that all members vote

	// Version is the cluster version as of the entry (api.ClusterVersion); 0 stands for 1. A machine
	// chooses its rules from it, so that entries written by older releases keep their effect.
	Version uint64

	// Now is the cluster's wall-clock time in ms since 1970, accurate to about a second. It may jump
	// in either direction. It is 0 before cluster version 3, when the log had no wall clock.
	Now uint64
	// ClockMayLag is api.Entry.ClockMayLag, for a command. Now may then jump forward later, by time
	// that had passed before the command.
	ClockMayLag bool
	// ClockFloor is a copy of Point.ClockFloor, which keeps SteadyNow from going back.
	ClockFloor uint64
	// ReadTime is the leader's log time at a query, or 0 if the time is not known.
	ReadTime uint64
	// ReadCalendar is the leader's corrected value of Point.Calendar, if the log does not have that
	// correction yet (api.ReadAnswer.Calendar). It is set only during a query, and is otherwise 0.
	ReadCalendar uint64

	// Allowance is the limit on Outcome.Cost for a machine with Metering; 0 means no limit.
	Allowance int
	// Trial limits the command to a few steps, because it is a first attempt (api.Request.IsTrial).
	Trial bool
	// EntryFull means that earlier commands have used up the entry's steps, so that only a cheap
	// command may run.
	EntryFull bool
	// PrefersRope means that the caller stores a long reply in pieces (api.Rope). A machine then
	// avoids copying the reply by returning Outcome.LongReply.
	PrefersRope bool

	// The state of the random number generator. Rand seeds it from Op at its first call.
	isSeeded bool
	source   rand.PCG
	random   *rand.Rand
}

// newContext returns the inputs for the next call of the machine. All calls reuse one Context.
func (s *State) newContext() *Context {
	c := &s.context
	c.Index = s.point.Index
	c.Op = s.point.Op
	c.LogTime = s.point.LogTime
	c.Settings = s.settings
	c.Version = s.point.Version
	c.ClockFloor = s.point.ClockFloor
	c.Now = 0
	if s.point.Calendar > 0 {
		c.Now = s.point.Calendar + s.point.LogTime
	}
	c.Allowance = 0
	c.Trial = false
	c.EntryFull = false
	c.PrefersRope = false
	c.isSeeded = false
	return c
}

// Rules returns the rules of the entry's cluster version.
func (c *Context) Rules() Rules { return RulesOf(c.Version) }

// WithOp returns a copy of the context for another op, with the random numbers of that op.
func (c *Context) WithOp(op uint64) *Context {
	other := *c
	other.Op = op
	other.isSeeded = false
	other.random = nil
	return &other
}

// SteadyNow is like Now, but never goes back in a machine with Expiry.UsesWallClock, from cluster
// version api.ScriptsSince on. After the wall clock was set back, SteadyNow runs at half speed
// until the wall clock has caught up. It does not stand still, because that would stall rate
// limiters. It can go back once, at an upgrade; see dropClockFloor.
func (c *Context) SteadyNow() uint64 {
	logTime := max(c.LogTime, c.ReadTime)
	return max(c.Now+logTime-c.LogTime, c.UnixMsAt(logTime), c.ClockFloor+logTime/2)
}

// UnixMsAt converts a log time to wall-clock time, in ms since 1970. During a query it applies the
// correction in ReadCalendar.
func (c *Context) UnixMsAt(logTime uint64) uint64 {
	if c.ReadCalendar > 0 {
		return c.ReadCalendar + logTime
	}
	return c.Now + logTime - c.LogTime
}

// randSalt makes the numbers of Rand differ from other generators that are seeded with a counter.
const randSalt = mixA ^ mixC

// Rand returns the request's random number generator. It is seeded by Op alone, so its numbers are
// the same on every replica, and are predictable.
func (c *Context) Rand() *rand.Rand {
	if c.isSeeded {
		return c.random
	}
	c.isSeeded = true
	c.source.Seed(Mix(randSalt, c.Op)|1, c.Op)
	if c.random == nil {
		c.random = rand.New(&c.source)
	}
	return c.random
}

// ComparedMembers returns the members whose majority decides which state is correct when replicas
// differ.
func (c *Context) ComparedMembers() []uint64 {
	if !c.Rules().ComparesOnlyVoters || c.Voters == nil {
		return c.Members
	}
	return c.Voters
}
