package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// expire lets the machine do what is due, before the requests of an entry.
// early: see Expiry.UsesWallClock.
func (s *State) expire(early bool) {
	if due := s.due(); due == 0 || due > s.point.LogTime && !early {
		return
	}
	defer s.namePanic()
	ctx := s.newContext()
	s.inMachine = true
	outcome := s.traits.Expiry.Expire(ctx)
	due := s.due()
	assert(due == 0 || due > s.point.LogTime || s.meters(), "the machine has not done all that is due")
	s.inMachine = false
	s.point.Op += outcome.ExtraOps
	s.collectOffers(outcome.Offers)
}

// due is when something is due next in the machine; 0: nothing is.
func (s *State) due() uint64 {
	if s.traits.Expiry.Due == nil || s.point.Version < api.ExpirySince {
		return 0
	}
	return s.traits.Expiry.Due()
}
