package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// expire lets the machine do what is due, before the requests of an entry. early: see Traits.Dated.
func (s *State) expire(early bool) {
	if due := s.due(); due == 0 || due > s.point.LogTime && !early {
		return
	}
	defer s.namePanic()
	ctx := s.context.enter(s.point, &s.settings)
	s.inMachine = true
	s.traits.Expire(ctx)
	due := s.due()
	assert(due == 0 || due > s.point.LogTime || s.meters(), "the machine has not done all that is due")
	s.inMachine = false
	s.point.Op = ctx.Op
}

// due is when something is due next in the machine; 0: nothing is.
func (s *State) due() uint64 {
	if s.traits.Due == nil || s.point.Version < api.ExpirySince {
		return 0
	}
	return s.traits.Due()
}
