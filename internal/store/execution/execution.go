// Package execution has what one command of the store works with: the keyspace, a budget, scratch
// memory, and the Reply that it returns. The operations of HTTP and of Redis share all of it.
package execution

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Execution is the context of one command or query after another. Only its data is replicated.
type Execution struct {
	keyspace.Editor
	Budget
	Pages Pages

	Values      Values     // of the reply to the current operation
	Object      ObjectInfo // likewise
	StepReplies Values     // the encoded replies to the steps of a Redis transaction
	StepDecoder Decoder
	Strings     codec.Strings // for names and members on their way to the keyspace, which copies them
	Interpreter any           // of scripts; nil until one runs
	Stopwatch   Stopwatch

	// LongReply replaces the reply to a transaction whose results are too long for one piece.
	LongReply *api.Rope
}

// Operation is the declaration of one of the store's operations.
type Operation = operation.Operation[Execution, Reply]

// Set is the operations of one protocol.
type Set = operation.Set[Execution, Reply]

// Decoder decodes the arguments of one Set. Clone a name from it before you store it.
type Decoder = operation.Decoder[Execution, Reply]

// RedisBit is set in the first byte of an encoded operation that follows the rules of Redis.
// Deduplication ignores it, so a write over one protocol can be retried over the other.
const RedisBit = 0x80

// IsRedis reports whether an operation follows the rules of Redis.
func IsRedis(o *Operation) bool { return o.Kind&RedisBit != 0 }

// KindOf returns the Reply.Kind of an operation, which is the same for both protocols.
func KindOf(o *Operation) Kind { return Kind(o.Kind &^ RedisBit) }

// Begin prepares for a command or a query.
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

// Missing returns the code for a name under which an operation does not find its type: WrongType if
// there is another, and otherwise nothing.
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
