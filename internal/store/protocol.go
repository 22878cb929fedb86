package store

import (
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// protocol holds the parts of executing a request that differ between HTTP, Redis and imports.
type protocol struct {
	decoder execution.Decoder

	// begin resets the execution, and sets the limits for a request of the given length.
	begin func(x *execution.Execution, ctx *statemachine.Context, o *execution.Operation, length int)
	// finish completes the reply of an operation that has run. It returns the outcome, to which the
	// caller adds the encoded reply.
	finish func(
		x *execution.Execution, ctx *statemachine.Context, o *execution.Operation, reply *execution.Reply,
	) statemachine.Outcome

	// skipsEmptyOffers drops the wake-ups (offers) for objects that are empty again when the command
	// ends. In Redis, a blocked client does not notice items that a transaction pushes and pops.
	// Imports set it for a side effect: the check looks up each object's type, which decides which
	// blocked requests are woken.
	skipsEmptyOffers bool
}

type protocols struct{ native, redis, imports protocol }

func newProtocols() protocols {
	return protocols{
		native:  protocol{begin: beginNative, finish: finishNative},
		redis:   protocol{begin: beginRedis, finish: finishRedis, skipsEmptyOffers: true},
		imports: protocol{begin: beginNative, finish: finishNative, skipsEmptyOffers: true},
	}
}

// of returns the protocol of the operation o. If o is nil, which stands for an unknown operation,
// it returns the native (HTTP) protocol.
func (p *protocols) of(o *execution.Operation) *protocol {
	switch {
	case o != nil && execution.IsRedis(o):
		return &p.redis
	case o == importer.Write || o == importer.Check:
		return &p.imports
	}
	return &p.native
}

func beginNative(x *execution.Execution, ctx *statemachine.Context, _ *execution.Operation, _ int) {
	x.Begin(ctx)
}

func finishNative(
	x *execution.Execution, _ *statemachine.Context, o *execution.Operation, reply *execution.Reply,
) statemachine.Outcome {
	if !o.Read {
		reply.Kind = execution.KindOf(o)
	}
	outcome := chargeReply(x, reply)
	outcome.LongReply = x.LongReply
	return outcome
}

func beginRedis(
	x *execution.Execution, ctx *statemachine.Context, o *execution.Operation, length int,
) {
	x.Begin(ctx)
	redis.SetLimits(x, ctx, o)
	if !o.Read {
		redis.LimitTrial(x, ctx, length)
	}
}

// minRopeBytes is the size above which the reply to a Redis write is encoded in pieces (api.Rope).
const minRopeBytes = 1 << 20

func finishRedis(
	x *execution.Execution, ctx *statemachine.Context, o *execution.Operation, reply *execution.Reply,
) statemachine.Outcome {
	if o.Read {
		return finishRedisRead(x, ctx, reply)
	}
	redis.FinishWrite(x, ctx, reply)
	reply.Kind = execution.KindOf(o)
	outcome := chargeReply(x, reply)
	outcome.Steps = x.Scripts.Steps
	// After NOSCRIPT, the client retries with the script's text under the same idempotency key. So the
	// NOSCRIPT reply is provisional: it must not be stored under that key.
	outcome.Provisional = o.Scripted && reply.Code == execution.NoSuchKey
	if ctx.PrefersRope && outcome.Refusal == statemachine.NotRefused && outcome.Cost > minRopeBytes {
		outcome.LongReply = reply.Rope(minRopeBytes)
	}
	if x.Scripts.TrialExceeded {
		outcome.Refusal = statemachine.OutOfSteps
	}
	x.Pages.Failed = x.Pages.Large && outcome.Refusal == statemachine.NotRefused &&
		redis.LimitOf(reply) != ""
	return outcome
}

// finishRedisRead returns the outcome of a read. If the read has exceeded its limits, the outcome
// has a frozen view, on which the connection runs the read again without delaying the log.
func finishRedisRead(
	x *execution.Execution, ctx *statemachine.Context, reply *execution.Reply,
) statemachine.Outcome {
	outcome := chargeReply(x, reply)
	if reply.Code.ExceedsLimits() && outcome.Refusal == statemachine.NotRefused {
		outcome.View = dispatch.NewView(x, ctx)
	}
	return outcome
}

// chargeReply adds the cost of the reply to the request's cost. It returns an outcome with the
// total, which has a refusal if that total exceeds the allowance.
func chargeReply(x *execution.Execution, reply *execution.Reply) statemachine.Outcome {
	x.Cost += reply.Cost()
	outcome := statemachine.Outcome{Cost: x.Cost, ExtraOps: x.ExtraOps}
	if x.Overdrawn(0) {
		outcome.Refusal = statemachine.OverAllowance
	}
	return outcome
}
