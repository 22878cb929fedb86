package replica

// skipMarginMs covers the rounding of deadlines. A delay or a wall-clock time is rounded up, and
// both clocks are rounded down, so a delay of an hour may end a few ms after a skip of an hour.
const skipMarginMs = 5

// Skip records a call of SkipTime, for HasFollowed.
type Skip struct {
	logTime   uint64 // in ms, after the skip
	lastIndex uint64 // the index of the last entry that was stamped before the skip
}

// MaySkipTime reports whether this node leads a cluster of one. The clocks of other members would
// not follow a skip.
func (r *Replica) MaySkipTime() bool { return r.leads() && len(r.Status().Members.All()) == 1 }

// SkipTime moves the log time and the wall clock forward, for tests that do not wait for a delay.
// The monotonic clock stays, so no request or election times out. It requires MaySkipTime.
func (r *Replica) SkipTime(ms uint64) Skip {
	assert(r.MaySkipTime(), "only the leader of a cluster of one skips time")
	r.clock.stamp += ms
	r.calendar.skip += int64(ms)
	r.calendar.zero += int64(ms)
	r.lead.clocks.current = false
	return Skip{logTime: r.clock.read(r.now), lastIndex: uint64(r.Status().LastIndex)}
}

// HasFollowed reports whether the applied state has handled every deadline that became due through
// the time skip s. Each entry handles only some deadlines, so that can take many entries.
func (r *Replica) HasFollowed(s Skip) bool {
	return r.applied >= s.lastIndex && (r.due == 0 || r.due > s.logTime+skipMarginMs)
}
