package statemachine

// evictExpired drops stored replies whose retention has passed, and sessions that have timed out.
func (s *State) evictExpired() {
	s.keys.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.kept.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.evicted.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.slots.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.nodes.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.expireSessions()
}

// expireMachineData calls Expiry.Expire if one of the machine's deadlines has passed, or if a
// correction of the wall clock may have moved a deadline.
func (s *State) expireMachineData(wallClockChanged bool) {
	deadline := s.nextDeadline()
	mayHaveMoved := wallClockChanged && s.traits.Expiry.UsesWallClock
	if deadline == 0 || deadline > s.point.LogTime && !mayHaveMoved {
		return
	}
	defer s.wrapMachinePanic()
	s.inMachine = true
	outcome := s.traits.Expiry.Expire(s.newContext())
	deadline = s.nextDeadline()
	assert(deadline == 0 || deadline > s.point.LogTime || s.isMetered(),
		"the machine has not done all that is due")
	s.inMachine = false
	s.point.Op += outcome.ExtraOps
	s.collectOffers(outcome.Offers)
}

// nextDeadline returns the log time of the machine's earliest deadline, or 0 if it has none.
func (s *State) nextDeadline() uint64 {
	if s.traits.Expiry.Due == nil || !s.rules.Expiry {
		return 0
	}
	return s.traits.Expiry.Due()
}
