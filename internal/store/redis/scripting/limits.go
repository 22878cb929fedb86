package scripting

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// These limits and prices affect the result of applying an entry, so changing one needs a new
// cluster version. internal/store/redis/prices.go has the prices of the commands.
const (
	// A trial is the first attempt at a request, with low limits. In a trial, each script may take
	// trialSteps, and no further script starts once the request has used trialRequestSteps.
	trialSteps        = 150_000
	trialRequestSteps = 4 * trialSteps

	// With the full limits, each script of a MULTI gets ownSteps. The steps that the scripts take
	// beyond that count together against the setting max_script_steps. No further script starts once
	// the request has used requestFactor times that setting, or times its default if that is larger.
	ownSteps      = 20_000
	requestFactor = 4

	// The scripts of a request may together write minWrittenBytes, or half of the setting
	// max_script_bytes if that is more. It is half because the keyspace and the watchers each keep a
	// copy of the written data.
	minWrittenBytes = 32 << 20

	runSteps        = 200  // for starting a script; charged to the request, not to the script
	checkpointSteps = 1500 // for a script's first write outside a trial; charged to the request

	commandSteps  = 30 // for each redis.call
	argumentSteps = 8  // for each argument of a redis.call
	elementSteps  = 8  // for each element of a reply that is converted to or from Lua
	floatSteps    = 40 // to format a number that is not an integer

	maxGrowthSteps = 256 // a write pays one step for each byte that it adds, up to this limit

	hashedPerStep = 4 // the bytes that SHA-1 hashes in one step
)

const (
	errRequestSteps redis.ReplyError = "ERR the scripts of this transaction have together " +
		"reached their limit on steps (max-script-steps), so this one had no effect; " +
		"split the transaction"
	errWritten redis.ReplyError = "ERR the script, or its transaction, writes too much at once " +
		"(max-script-bytes), so the script was undone; write less in each call"
	errLargeReply redis.ReplyError = "ERR the reply of the script, or of a command in it, " +
		"is too large, so the script was undone; read less in each call"
)

// chargeStart charges the steps for starting or compiling a script, and reports whether the request
// may go on.
func chargeStart(x *Execution, ctx *statemachine.Context, steps int64) bool {
	scripts := &x.Scripts
	scripts.Changed = false
	setting := ctx.Settings.WithScriptLimits().MaxScriptSteps
	if scripts.Steps >= requestFactor*int64(max(setting, api.DefaultScriptSteps)) {
		return false
	}
	if scripts.Trial && (steps > trialSteps || scripts.Steps >= trialRequestSteps || x.Room() <= 0) {
		return false
	}
	scripts.Steps += steps
	return true
}

// limitsOfRun returns the limits of the request's next script.
func limitsOfRun(x *Execution, ctx *statemachine.Context) lua.Cost {
	settings := ctx.Settings.WithScriptLimits()
	steps := int64(settings.MaxScriptSteps)
	steps = min(steps, max(steps-x.Scripts.SharedSteps, ownSteps))
	if x.Scripts.Trial {
		steps = min(steps, trialSteps)
	}
	return lua.Cost{Steps: steps, Bytes: int64(settings.MaxScriptBytes)}
}

// retryOrRefuse returns the reply to a script that has reached a limit. If the run was a trial (a
// first attempt with low limits), it asks for a retry with the full limits. Otherwise it refuses
// the script.
func retryOrRefuse(x *Execution, ctx *statemachine.Context, limit error) Reply {
	if x.Scripts.Trial {
		x.Scripts.TrialExceeded = true
		return Reply{Code: execution.TooCostly}
	}
	return limitReply(x, ctx, limit)
}

// limitReply converts the error that has ended a script into its reply. It never asks for a retry.
func limitReply(x *Execution, ctx *statemachine.Context, cause error) Reply {
	if !x.Rules.Refusals {
		return errorReply(x, cause)
	}
	if refusal, ok := cause.(redis.Refusal); ok {
		return refusal.Reply()
	}
	switch cause {
	case lua.ErrSteps, errRequestSteps:
		return redis.Refuse(Reply{Code: execution.TooCostly}, ctx.Settings, false)
	case lua.ErrBytes, errWritten:
		return redis.Refuse(Reply{Code: execution.TooCostly}, ctx.Settings, true)
	case errLargeReply:
		return redis.Refuse(Reply{Code: execution.ResultsTooLarge}, ctx.Settings, false)
	case redis.ErrInterpreter:
		return redis.Refusal{Limit: redis.BugLimit, Text: cause.Error()}.Reply()
	}
	if limit := redis.LimitOfError(cause); limit != "" {
		return redis.FixedRefusal(limit, cause.Error()).Reply()
	}
	return errorReply(x, cause)
}
