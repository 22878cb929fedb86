package host

// IdleTicks returns how many of the next ticks have no effect, provided that they come before the
// time until, in monotonic ms. The node may sleep through them, and report them in
// Events.SkippedTicks. Call it after Ready has returned false. The result holds until the next
// event or change of Membership.
//
// Each timer of the host must be covered here. The simulator checks that.
func (h *Host) IdleTicks() (ticks int, until uint64) {
	if h.stop.step != serving || h.HasCalls() || len(h.catchingUp) > 0 || h.awaitsPromotion() ||
		h.isOutOfDate() {
		return 0, 0
	}
	ticks, until = h.replica.IdleTicks()
	until = min(until, h.callers.earliest)
	if h.comparison.next != 0 {
		until = min(until, h.comparison.next)
	}
	return ticks, until
}

// awaitsPromotion reports whether a learner is to become a voter.
func (h *Host) awaitsPromotion() bool {
	for _, id := range h.inForce.Learners {
		if !h.inForce.Roster.IsNonVoter(id) {
			return true
		}
	}
	return false
}
