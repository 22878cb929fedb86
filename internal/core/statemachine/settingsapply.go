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

// raiseSettings changes the settings as the rise of the cluster version from an earlier one does.
// Version 6 raised the prices of Redis commands, so scripts that ran within the former default of
// MaxScriptSteps need a higher limit.
func (s *State) raiseSettings(from uint64) {
	if from >= api.HigherStepsSince || s.point.Version < api.HigherStepsSince ||
		!s.traits.UsesScriptLimits {
		return
	}
	// Before api.ScriptsSince only a new cluster has the setting, and its operator has chosen that.
	steps := s.settings.MaxScriptSteps
	if steps == 0 || steps == api.DefaultScriptSteps && from >= api.ScriptsSince {
		s.settings.MaxScriptSteps = api.NewClusterSteps
	}
}
