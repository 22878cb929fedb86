package nodeconfig

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

func TestIgnoredFlagsCoverEverySetting(t *testing.T) {
	for i, flag := range SettingFlags {
		f := ignoredFlags{given: map[string]string{flag: ""}, settings: api.DefaultSettings()}
		s := api.Status{Commit: 9, Applied: 9, Settings: f.settings}
		*s.Settings.All()[i] = 123_000
		f.warn(&s)
		if !strings.HasPrefix(s.Warning, "--"+flag+" ") || !s.WarningAdvisory {
			t.Errorf("--%s: the warning is %q, advisory: %t", flag, s.Warning, s.WarningAdvisory)
		}
	}
}

// While a node replays its log, it passes through settings that are no longer in force.
func TestIgnoredFlagsWaitForTheReplay(t *testing.T) {
	f := ignoredFlags{given: map[string]string{"max-sessions": "5"}}
	f.settings.MaxSessions = 5
	for _, step := range []struct {
		status api.Status
		warns  bool
	}{
		{api.Status{}, false},
		{api.Status{StaleMs: api.NeverHeardMs, Commit: 3, Applied: 3}, false},
		{api.Status{Commit: 9, Applied: 4}, false},
		{api.Status{Commit: 20, Applied: 9}, true},
	} {
		s := &step.status
		f.warn(s)
		if (s.Warning != "") != step.warns {
			t.Errorf("at entry %d of %d, the warning is %q", s.Applied, s.Commit, s.Warning)
		}
	}
}
