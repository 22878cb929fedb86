package redis

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Some Redis commands take time in proportion to the size of a list or of the keyspace. The limits
// below bound how long one request can delay the next log entry. The limits on writes decide an
// entry's effect, so changing them needs a new cluster version.
const (
	// MaxWriteCost is the cost that a write or a whole MULTI may reach, however low the settings are.
	MaxWriteCost = 256 << 20
	// MaxMembers is the number of members that a write may touch, however low the settings are.
	MaxMembers = MaxWriteCost / execution.CostPerMember
	// maxReadCost is the cost limit of a read. A costlier read is answered from a frozen copy of the
	// store (dispatch.View).
	maxReadCost = 32 << 20

	// A pipeline ends before the command that exceeds this cost or this reply size.
	maxPipelineCost = 4 << 20
	MaxPipelineRoom = api.SmallReply
)

// SetLimits sets the limits of a request that executes the operation o.
func SetLimits(x *Execution, ctx *statemachine.Context, o *execution.Operation) {
	switch {
	case o.Read:
		x.Scripts.Trial = true
		x.SetLimits(execution.Limits{Cost: maxReadCost, ReplyBytes: baseReplyLimit(ctx)})
	case x.Rules.StepPrices:
		x.SetLimits(ConfiguredLimits(x, ctx, MaxWriteCost))
	default:
		x.SetLimits(execution.Limits{Cost: MaxWriteCost, ReplyBytes: baseReplyLimit(ctx)})
	}
}

// ConfiguredLimits returns the limits on steps and memory from the cluster's settings. A request
// may reach baseCost however low those settings are.
func ConfiguredLimits(x *Execution, ctx *statemachine.Context, baseCost int) execution.Limits {
	settings := ctx.Settings.WithScriptLimits()
	return execution.Limits{
		Cost:         baseCost,
		Steps:        int(settings.MaxScriptSteps),
		MemoryBytes:  int(settings.MaxScriptBytes),
		ReplyBytes:   WriteReplyLimit(x, ctx),
		StretchReply: x.Rules.StretchedReplies,
	}
}

// PipelineLimits returns the limits that the commands of a pipeline share.
func PipelineLimits(x *Execution, ctx *statemachine.Context) execution.Limits {
	maxCost := costLimitInEntry(x, ctx, maxPipelineCost)
	return execution.Limits{Cost: maxCost, ReplyBytes: MaxPipelineRoom}
}

// WriteReplyLimit returns the size limit of the reply to a write or a script.
func WriteReplyLimit(x *Execution, ctx *statemachine.Context) int {
	if !x.Rules.StepPrices {
		return baseReplyLimit(ctx)
	}
	return max(baseReplyLimit(ctx), ctx.Settings.MaxReplyBytes())
}

// baseReplyLimit returns the size that any reply may have, however low max_script_bytes is.
func baseReplyLimit(ctx *statemachine.Context) int {
	return max(execution.MaxReplyBytes, RoomForOneValue(ctx))
}

// RoomForOneValue returns the bytes that the largest allowed value takes in a reply.
func RoomForOneValue(ctx *statemachine.Context) int {
	return int(min(ctx.Settings.MaxValueBytes, api.MaxRequestBytes)) + keyspace.TouchCost
}
