// Package execution holds the resources that one command of the store works with: the keyspace, a
// budget, scratch memory, and the Reply that the command returns. The operations of HTTP and of
// Redis share all of them.
//
// "Step" has two meanings here. In a budget, a step is the unit of work that the setting
// max_script_steps limits (charge.go). In a transaction or a pipeline, a step is one operation.
package execution

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Execution is the context in which a command or query runs. It is reused from one command to the
// next. Only the data in its keyspace is replicated.
type Execution struct {
	keyspace.Editor
	Budget
	Pages Pages

	Values      Values     // the values in the reply to the current operation
	Object      ObjectInfo // memory for Reply.Object of the current operation
	StepReplies Values     // the encoded replies to the steps of a Redis transaction
	StepDecoder Decoder
	// Strings converts names and members to strings with few allocations. The keyspace copies the
	// strings that it stores.
	Strings     codec.Strings
	Interpreter any // the Lua interpreter; nil until a script runs
	Stopwatch   Stopwatch

	// LongReply replaces the reply to an HTTP transaction whose results are too long for a single byte
	// slice. It holds the encoded reply in pieces.
	LongReply *api.Rope
}

// Operation is the declaration of one of the store's operations.
type Operation = operation.Operation[Execution, Reply]

// Set holds the operations of one protocol.
type Set = operation.Set[Execution, Reply]

// Decoder decodes the arguments of the operations in one Set. Clone a decoded name before you store
// it.
type Decoder = operation.Decoder[Execution, Reply]

// RedisBit is set in the first byte of an encoded operation that follows the rules of Redis.
// Deduplication ignores it, so a write over one protocol can be retried over the other.
const RedisBit = 0x80

// IsRedis reports whether an operation follows the rules of Redis.
func IsRedis(o *Operation) bool { return o.Kind&RedisBit != 0 }

// KindOf returns the Reply.Kind of an operation, which is the same for both protocols.
func KindOf(o *Operation) Kind { return Kind(o.Kind &^ RedisBit) }

// Begin resets the execution for a new command or query.
func (x *Execution) Begin(ctx *statemachine.Context) {
	x.Editor.Begin(ctx)
	x.Budget = Budget{allowance: ctx.Allowance, replyBytesLeft: MaxReplyBytes}
	x.Scripts.Trial = ctx.Trial
	x.Pages = Pages{}
}

// End frees the memory of the reply, which must have been encoded.
func (x *Execution) End() {
	x.Values.Reset()
	x.StepReplies.Reset()
	x.LongReply = nil
}

// Missing returns the reply code for an operation that has not found an object of its type under
// name. If the name holds another type, that code is WrongType. If the name is absent, it is the
// code passed in the parameter `nothing`.
func (x *Execution) Missing(name string, nothing Code) Code {
	if x.Taken(name) {
		return WrongType
	}
	return nothing
}

// TooLong reports whether one of the values exceeds the setting max_value_bytes.
func TooLong(ctx *statemachine.Context, values ...[]byte) bool {
	for _, value := range values {
		if uint64(len(value)) > ctx.Settings.MaxValueBytes {
			return true
		}
	}
	return false
}
