package webtest

import (
	"context"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// MakesFaults reports whether fault injection is enabled, which it is unless Faultless is set.
func (s *Service) MakesFaults() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.Faultless
}

// Impose appends a fault to s.Made, and has no other effect. Like a real leader, it refuses the
// fault that fires the election timer.
func (s *Service) Impose(_ context.Context, f api.Fault) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.Clock > 0 {
		return "node 1 is the leader, and a leader has no election timer"
	}
	f.Text = f.Says()
	s.Made = append(s.Made, f)
	return ""
}

// Faults returns the faults that have been injected and not healed.
func (s *Service) Faults() []api.Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.Made)
}

// Heal removes and returns the fault with the given ID, or all faults if id is "".
func (s *Service) Heal(id string) (healed []api.Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Made = slices.DeleteFunc(s.Made, func(f api.Fault) bool {
		ends := id == "" || f.ID == id
		if ends {
			healed = append(healed, f)
		}
		return ends
	})
	return healed
}
