package dispatch

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/planned"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// Every operation takes an Execution and returns a Reply.
type (
	Execution = execution.Execution
	Reply     = execution.Reply
)

// Commands has all commands on data. A connection adds its own commands to them.
var Commands = slices.Concat(planned.Commands, handlers.Commands, scripting.Commands)

// Operations declares the operations of the Redis protocol. They follow Redis's rules where those
// differ from HTTP's (docs/reference/redis.md): for example, a stack without items is absent.
//
// Their first byte has execution.RedisBit. Apart from that bit, an operation that HTTP also offers
// is encoded as in native.Operations, and has the same reply, so a retry may use either protocol.
//
// Each operation is atomic. Most make all checks, including those of their limits, before their
// first change. A handler, a script or a transaction is instead rolled back if it reaches a limit.
var Operations = newOperations(declareExec(),
	redis.DeclareRead(redis.KindReadExec, "readExec", readExec))

// stepOperations has the operations that may be a step of an Exec: all but Exec and ReadExec.
var stepOperations = newOperations()

// newOperations returns the set of all operations. The caller passes the declarations of Exec and
// ReadExec in execs, or omits them. Keep the order: the simulator picks operations by their index,
// so a new order changes the run of every seed.
func newOperations(execs ...*execution.Operation) *execution.Set {
	return operation.NewSet(slices.Concat(
		redis.TypeOperations,
		handlers.GroupOperations,
		redis.NameOperations,
		redis.PubsubOperations,
		scripting.Operations,
		handlers.WordsOperations,
		redis.ReturnOperations,
		execs,
		redis.DatabaseOperations,
		redis.Routed,
	)...)
}

func declareExec() *execution.Operation {
	o := redis.DeclareWrite(redis.KindExec, "exec", exec, 0)
	o.Reply = []string{"succeeded", "results", "index"}
	return redis.DeclareGuard(o)
}

// WriteOf returns the operation of an encoded write, or nil. For a command with a handler, it
// returns the operation that the command's row in the command table declares.
func WriteOf(command []byte) *execution.Operation {
	return handlers.RowWriteOf(Operations.Write(command), command)
}

// StepOf returns the operation of an encoded write or read, or nil.
func StepOf(step []byte) *execution.Operation { return findOperationIn(Operations, step) }

func findOperationIn(set *execution.Set, encoded []byte) *execution.Operation {
	if o := set.Write(encoded); o != nil {
		return handlers.RowWriteOf(o, encoded)
	}
	return set.Read(encoded)
}

// WithoutGuard returns a command without its guard, or nil if it has none. The guard is the part
// that may differ between a first attempt and a retry: the watched names of an Exec, the script's
// text of an Eval, or the token's prefix of a handlers.Words.
func WithoutGuard(command []byte) []byte {
	if !redis.MayHaveGuard(command) { // a fast path, because nearly every write comes here
		return nil
	}
	o := WriteOf(command)
	if o == nil || o.WithoutGuard == nil {
		return nil
	}
	return o.WithoutGuard(command)
}

// EncodeIn appends to dst an encoded command for the given database. The type of argument selects
// the operation.
func EncodeIn(dst []byte, database int, argument any) []byte {
	return Operations.Encode(operation.AppendDatabase(dst, database), argument)
}
