package redis

import (
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// A trial is a first attempt at a request, with low limits, so that a slow request cannot delay the
// other requests of its entry. A write that reaches these limits is undone, and its node retries it
// with the full limits. Once an entry has used up its steps, its remaining Redis writes are trials,
// and its scripts are postponed. Changing these limits needs a cluster version.
const (
	maxTrialCost     = 8 << 20
	maxFullEntryCost = 1 << 20 // replaces maxTrialCost once the log entry has used up its steps
	trialCostPerStep = 4       // converts a trial's cost limit into its step limit
	// A trial gets trialStepsPerByte extra steps for each byte of its request. The size limit of a log
	// entry bounds the extra steps of all its requests.
	trialStepsPerByte = 2
)

func isTrial(x *Execution, ctx *statemachine.Context) bool {
	return x.Rules.CommandTrials && (ctx.Trial || ctx.EntryFull)
}

// costLimitInEntry returns maxCost, or a lower limit if earlier requests have used up the steps of
// the current log entry.
func costLimitInEntry(x *Execution, ctx *statemachine.Context, maxCost int) int {
	if x.Rules.CommandTrials && ctx.EntryFull {
		return maxFullEntryCost
	}
	return maxCost
}

// LimitTrial lowers the limits of a write if it is a trial. Call it after SetLimits.
func LimitTrial(x *Execution, ctx *statemachine.Context, requestBytes int) {
	if !isTrial(x, ctx) {
		return
	}
	limits := ConfiguredLimits(x, ctx, costLimitInEntry(x, ctx, maxTrialCost))
	limits.Steps = min(limits.Steps, limits.Cost/trialCostPerStep+trialStepsPerByte*requestBytes)
	x.SetLimits(limits)
	x.AllOrNothing = true
}

// endTrial marks the request for a retry if it is a trial (a first attempt with low limits), and
// has reached a limit that is higher in the retry.
func endTrial(x *Execution, ctx *statemachine.Context, r *Reply) {
	reachedLimit := r.Code.ExceedsLimits() ||
		r.Code == execution.Refused && (LimitOf(r) == StepsLimit || x.OutOfMemory)
	if reachedLimit && isTrial(x, ctx) && !x.Overdrawn(0) {
		x.Scripts.TrialExceeded = true
	}
}
