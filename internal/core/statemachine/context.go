package statemachine

import (
	"math/rand/v2"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Context is where a command runs.
type Context struct {
	Index    uint64 // of the log entry
	Op       uint64 // of this request; on a query, of the last one applied
	LogTime  uint64 // ms since the cluster began; whatever expires does so by this
	Settings api.Settings
	Members  []uint64 // of the cluster, as of the entry; nil: Options.Members was not given
	Voters   []uint64 // the members that vote; nil stands for all of them

	// Version is the cluster version as of the entry (api.ClusterVersion); 0 stands for 1. A rule
	// that changes what an entry does applies only from the version that introduced it, so that
	// entries written by older releases keep their effect.
	Version uint64

	// Now is the cluster's wall-clock time, in ms since 1970, to a second or so. It is for people
	// who read records, and for nothing else: it may jump, and go back. 0: the cluster has had no
	// calendar yet, for a member is older than cluster version 3.
	Now uint64
	// ClockFloor is that of Point; see SteadyNow.
	ClockFloor uint64
	// ReadTime is the leader's log time at a query, if that is known, and otherwise 0.
	ReadTime uint64
	// ReadCalendar is, at a query, the leader's correction of the wall clock that the log still lacks
	// (api.ReadAnswer.Calendar), and otherwise 0.
	ReadCalendar uint64

	// Allowance bounds the Cost of a command of a Metered machine; 0: there is no bound. Cost is set
	// by the machine: about how many bytes it has copied, hashed or returned.
	Allowance, Cost int

	// Steps is set by a Metered machine that has run scripts; see meter.go. With Trial they may take
	// only a few steps, and with EntryFull none. If they need more, the machine changes nothing and
	// sets OutOfSteps.
	Steps                        int64
	Trial, EntryFull, OutOfSteps bool

	// Provisional is set by a machine that has changed nothing, and whose reply asks the caller to
	// retry in another form. The reply is not stored under the request's idempotency key.
	Provisional bool

	// ExtraOps counts the ops after Op that the command has taken with NewID.
	ExtraOps uint64

	// OverQuota is set by a machine with Traits.Bytes that refused the command, and changed nothing.
	OverQuota bool

	// LongReply may be set by a Metered machine whose reply is too long to be built in one piece. It
	// replaces what Apply returns. PrefersRope is set if a long reply would become a rope anyway.
	LongReply   *api.Rope
	PrefersRope bool

	// View may be set by a query whose reply is too large to be built between two entries. It is a
	// frozen copy of the machine, from which the caller at this node reads the reply itself.
	View any

	watched bool    // a WaitQuery was asked: somebody may wait for offers
	offers  []Offer // of the entry that is being applied

	seed   uint64 // of random; 0 until it is asked for
	source rand.PCG
	random *rand.Rand // of source
}

// Overdrawn reports whether the command costs more than it may. It is then refused.
func (c *Context) Overdrawn() bool {
	return c.OutOfSteps || c.Allowance > 0 && c.Cost > c.Allowance
}

// SteadyNow is like Now, but never goes back in a Dated machine, from cluster version
// api.ScriptsSince on. After the wall clock was set back, it runs at half speed until that has
// caught up: if it stood still, so would rate limiters. dropClockFloor is the one exception.
func (c *Context) SteadyNow() uint64 {
	logTime := max(c.LogTime, c.ReadTime)
	return max(c.Now+logTime-c.LogTime, c.UnixMsAt(logTime), c.ClockFloor+logTime/2)
}

// UnixMsAt converts a log time to wall-clock time, in ms since 1970. At a query it includes
// ReadCalendar.
func (c *Context) UnixMsAt(logTime uint64) uint64 {
	if c.ReadCalendar > 0 {
		return c.ReadCalendar + logTime
	}
	return c.Now + logTime - c.LogTime
}

// seedOfRand sets the generators of this package apart from others seeded with a counter.
const seedOfRand = mixA ^ mixC

// Rand returns the request's generator. It is seeded by Op alone: the same numbers on every
// replica, and no secret to anybody.
func (c *Context) Rand() *rand.Rand {
	if c.seed == 0 {
		c.seed = Mix(seedOfRand, c.Op) | 1
		c.source.Seed(c.seed, c.Op)
		if c.random == nil {
			c.random = rand.New(&c.source)
		}
	}
	return c.random
}

// NextOp gives the next thing that Traits.Expire does an op of its own, and random numbers with it.
func (c *Context) NextOp() uint64 {
	c.Op++
	c.seed = 0
	return c.Op
}

// NewID takes one more op for a command that needs several unique, rising IDs. Op stays as it is,
// and the request's api.Result has the last op that it took.
func (c *Context) NewID() uint64 {
	c.ExtraOps++
	return c.Op + c.ExtraOps
}

// Offer says that there is something now for which commands wait (MustWait): under which name, and
// for how many commands it may be enough. It changes nothing that is replicated.
func (c *Context) Offer(name string, count int) { c.OfferTo(Offer{Name: name, Count: count}) }

// OfferTo is Offer for only some requests.
func (c *Context) OfferTo(o Offer) {
	if !c.watched {
		return
	}
	if n := len(c.offers); n > 0 && c.offers[n-1].Name == o.Name && c.offers[n-1].Class == o.Class {
		c.offers[n-1].Count += o.Count
		c.offers[n-1].Paused = o.Paused
		return
	}
	c.offers = append(c.offers, o)
}

// enter prepares the context for the next call of the machine.
func (c *Context) enter(p Point, settings *api.Settings) *Context {
	c.Index, c.Op, c.LogTime, c.Settings = p.Index, p.Op, p.LogTime, *settings
	c.Version, c.seed, c.Now, c.ExtraOps = p.Version, 0, 0, 0
	c.Allowance, c.Cost, c.OverQuota, c.View = 0, 0, false, nil
	c.Steps, c.Trial, c.EntryFull, c.OutOfSteps, c.Provisional = 0, false, false, false, false
	c.ClockFloor = p.ClockFloor
	if p.Calendar > 0 {
		c.Now = p.Calendar + p.LogTime
	}
	return c
}

// Judges returns the members whose majority decides which state is the correct one.
func (c *Context) Judges() []uint64 {
	if c.Version < api.NonVotersSince || c.Voters == nil {
		return c.Members
	}
	return c.Voters
}
