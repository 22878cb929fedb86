package statemachine_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

func TestUpgradeRaisesTheFormerDefaultSteps(t *testing.T) {
	const former, raised = 20_000_000, 200_000_000
	for _, c := range []struct {
		from, to, steps, want uint64
		isService             bool
	}{
		{from: 4, to: 7, want: raised},
		{from: 5, to: 7, steps: former, want: raised},
		{from: 6, to: 7, want: raised},
		{from: 6, to: 7, steps: former, want: raised},
		{from: 6, to: 7, steps: former + 1, want: former + 1},
		{from: 5, to: 6, steps: former, want: former},
		{from: 5, to: 6},
		{from: 7, to: 7, steps: former, want: former},
		{from: 0, to: 7, steps: former, want: former}, // the flag of a new cluster
		{from: 6, to: 7, isService: true},
	} {
		j := &journal{}
		traits := j.Traits()
		traits.UsesScriptLimits = !c.isService
		options := statemachine.Options{Node: thisNode, Boot: thisBoot}
		r := &replica{t, j, statemachine.New(withTraits{j, traits}, options)}
		settings := api.DefaultSettings()
		settings.MaxScriptSteps = c.steps
		r.applyKind(statemachine.EntryCommand, raising(c.from))
		r.do(5, setting(api.SettingsChange{Settings: settings}))
		r.applyKind(statemachine.EntryCommand, raising(c.to))
		settings.MaxScriptSteps = c.want
		if got, _ := r.restored().Settings(); got != settings {
			t.Errorf("%+v: the settings are %+v", c, got)
		}
	}
}
