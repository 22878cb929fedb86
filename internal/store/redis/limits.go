package redis

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Some Redis commands take time in proportion to a list or to the keyspace. These limits on their
// cost bound what one request does between two entries. Those of writes decide what an entry does,
// so changing one needs a cluster version.
const (
	// MaxWriteCost is what a write may cost whatever the settings, summed over a MULTI.
	MaxWriteCost = 256 << 20
	// MaxMembers is how many members such a write may touch; see Execution.MayTouch.
	MaxMembers = MaxWriteCost / execution.CostPerMember
	// maxReadCost is the limit of a read. Beyond it, the read is answered from a View.
	maxReadCost = 32 << 20

	// A pipeline ends before the step that exceeds one of these limits.
	maxPipelineCost = 4 << 20
	maxPipelineRoom = api.SmallReply
)

// SetLimits sets the limits of a request for an operation.
func SetLimits(x *Execution, ctx *statemachine.Context, o *execution.Operation) {
	if o.Read {
		x.Scripts.Trial = true
		x.SetLimits(maxReadCost, max(execution.MaxReplyBytes, roomForOneValue(ctx)))
	} else if x.SetLimits(MaxWriteCost, roomOfWrite(ctx)); ctx.Version >= api.RefusalsSince {
		settings := ctx.Settings.WithScriptLimits()
		x.RaiseLimits(int(settings.MaxScriptSteps), int(settings.MaxScriptBytes))
		allowStretch(x, ctx)
	}
}

// allowStretch lets a reply that is still empty hold one element of any size.
func allowStretch(x *Execution, ctx *statemachine.Context) {
	if ctx.Version >= api.DeliverySince {
		x.AllowStretch(x.Room())
	}
}

// roomOfWrite returns the bytes that the reply to a write or a script may have.
func roomOfWrite(ctx *statemachine.Context) int {
	room := max(execution.MaxReplyBytes, roomForOneValue(ctx))
	if ctx.Version >= api.RefusalsSince {
		return max(room, ctx.Settings.MaxReplyBytes())
	}
	return room
}

func roomForOneValue(ctx *statemachine.Context) int {
	return int(min(ctx.Settings.MaxValueBytes, api.MaxRequestBytes)) + keyspace.TouchCost
}
