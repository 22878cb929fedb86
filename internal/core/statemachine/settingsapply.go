package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// applySettings executes a SettingsCommand and returns its reply.
func (s *State) applySettings(change api.SettingsChange) []byte {
	if !change.IfUnset || !s.settingsSet {
		s.settings, s.settingsSet = change.Of(s.settings), true
	}
	return s.encodedSettings()
}

func (s *State) encodedSettings() []byte {
	return api.EncodeSettings(nil, api.SettingsChange{Settings: s.settings})
}

func (s *State) settingsHash() uint64 {
	h := uint64(mixC)
	if s.settingsSet {
		h = mixD
	}
	for _, field := range s.settings.Fields() {
		h = Mix(h, *field)
	}
	if quota := s.settings.MaxDataBytes; quota > 0 {
		h = Mix(h, quota)
	}
	return h
}
