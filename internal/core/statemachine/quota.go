package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// DataBytes returns the size of the machine's data, and false if it has no Quota.Bytes.
func (s *State) DataBytes() (uint64, bool) {
	if s.traits.Quota.Bytes == nil {
		return 0, false
	}
	return s.traits.Quota.Bytes(s.point.Version), true
}

// Queues returns the result of Traits.Queues, or the zero value.
func (s *State) Queues() api.QueueStats {
	if s.traits.Queues == nil {
		return api.QueueStats{}
	}
	return s.traits.Queues()
}

// overQuota reports whether a request must be refused before it runs, because the data has reached
// the quota. From cluster version api.JudgedSince on, the machine decides that by the effect.
func (s *State) overQuota(r *api.Request) bool {
	bytes, _ := s.DataBytes()
	return s.point.Version < api.JudgedSince && r.Kind == api.MachineCommand &&
		s.settings.AtQuota(bytes) && !s.traits.Quota.ExemptByKind(r.Command)
}

// Frees reports whether a request is accepted while disk space or memory is short. Before
// api.JudgedSince, that includes all that the quota exempts, as in release 0.3.
func Frees(t *Traits, r *api.Request, version uint64) bool {
	if r.Kind == api.CommandList {
		return t.Frees != nil && api.AllInList(r.Command, t.Frees)
	}
	if r.Kind != api.MachineCommand {
		return r.Kind != api.OpenSession
	}
	if version < api.JudgedSince && t.Quota.ExemptByKind != nil && t.Quota.ExemptByKind(r.Command) {
		return true
	}
	return t.Frees != nil && t.Frees(r.Command)
}

// Discard drops the whole state, so that the Restore that must follow does not need memory for two.
func (s *State) Discard() {
	if s.traits.Discard != nil {
		s.traits.Discard()
	}
	watched := s.reportsWakeUps
	*s = *New(s.machine, s.options)
	s.reportsWakeUps = watched
}
