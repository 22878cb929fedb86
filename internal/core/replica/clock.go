package replica

// logClock reads log time: the last stamp, and the monotonic time since this node had it. Wall
// clocks never enter, and time in which no node runs does not count.
type logClock struct {
	stamp uint64 // ms of log time
	at    uint64 // monotonic ms at which this node had it
}

// read is the log time at now.
func (c logClock) read(now uint64) uint64 {
	assert(now >= c.at, "the monotonic clock went back")
	return c.stamp + (now - c.at)
}

// learn takes the log time that an applied entry left behind. What a node extrapolated from an
// older stamp is dropped, so that a fast clock cannot run ahead by more than one stamp's age.
func (c *logClock) learn(stamp, now uint64) {
	if stamp > c.stamp {
		*c = logClock{stamp: stamp, at: now}
	}
}

// issued notes the stamp of a new entry at once: learned a commit later, it would slow log time.
func (c *logClock) issued(now uint64) { *c = logClock{stamp: c.read(now), at: now} }

// setAppliedTime notes the log time of the applied state. A new stamp of another leader replaces
// even a later one that this node issued and that was never committed. Otherwise log time would
// leap ahead when this node leads again, and delays and leases would end early.
func (r *Replica) setAppliedTime(stamp uint64) {
	if stamp > r.appliedTime && !r.leads() {
		r.clock = logClock{}
	}
	r.appliedTime = stamp
	r.clock.learn(stamp, r.now)
}
