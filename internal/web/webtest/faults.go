package webtest

import (
	"context"
	"slices"

	"github.com/drystone-store/drystone/internal/api"
)

// MakesFaults says yes, unless the day says no.
func (s *Service) MakesFaults() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.Faultless
}

// Impose keeps a fault in the list. The election timer of a leader does not run.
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

// Faults returns the list.
func (s *Service) Faults() []api.Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.Made)
}

// Heal takes faults off the list.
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
