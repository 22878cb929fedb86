package redis

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// From cluster version api.RefusalsSince on, a plain command can take as long as a script. So it
// also has low limits in a trial, and in an entry that has spent its steps. If it reaches them, it
// is undone, and its node sends it again. Changing these limits needs a cluster version.
const (
	maxTrialCost     = 8 << 20
	maxFullEntryCost = 1 << 20
	trialCostPerStep = 4
	// Work in proportion to a request's length is bounded by the size of the entry.
	trialStepsPerByte = 2
)

func isTrial(ctx *statemachine.Context) bool {
	return (ctx.Trial || ctx.EntryFull) && ctx.Version >= api.RefusalsSince
}

// costInEntry returns a limit on the cost, which is lowered if the entry has spent its steps.
func costInEntry(ctx *statemachine.Context, maxCost int) int {
	if ctx.EntryFull && isTrial(ctx) {
		return maxFullEntryCost
	}
	return maxCost
}

// LimitTrial lowers the limits of SetLimits, if a write of this length is a trial.
func LimitTrial(x *Execution, ctx *statemachine.Context, length int) {
	if !isTrial(ctx) {
		return
	}
	settings, maxCost := ctx.Settings.WithScriptLimits(), costInEntry(ctx, maxTrialCost)
	steps := min(maxCost/trialCostPerStep+trialStepsPerByte*length, int(settings.MaxScriptSteps))
	x.SetLimits(maxCost, x.Room())
	x.RaiseLimits(steps, int(settings.MaxScriptBytes))
	allowStretch(x, ctx)
	x.Whole = true
}

// endTrial stops a trial whose reply could be another with the full limits.
func endTrial(x *Execution, ctx *statemachine.Context, r *Reply) {
	limited := r.Code.ExceedsLimits() ||
		r.Code == execution.Refused && (LimitOf(r) == StepsLimit || x.OutOfMemory)
	if limited && isTrial(ctx) && !x.Overdrawn(0) {
		x.Scripts.Stopped = true
	}
}
