package handlers

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// Every operation takes an Execution and returns a Reply.
type (
	Execution = execution.Execution
	Reply     = execution.Reply
)

// A command with a handler enters the log unparsed, as its name and its arguments. All such
// commands share two operation kinds: one for writes, and one for reads.

const (
	kindWords     execution.Kind = 121
	kindReadWords execution.Kind = 122
)

var (
	wordsOperation     = redis.DeclareWrite(kindWords, "words", applyWords, redis.ReturnsValues)
	readWordsOperation = redis.DeclareRead(kindReadWords, "readWords", readWords)
)

// WordsOperations has the two operations that all commands with a handler share.
var WordsOperations = redis.SinceVersion(api.HandlersSince, wordsOperation, readWordsOperation)

// Words is an unparsed command that has a handler and may write. Reply.Values has the elements of
// its reply, each of which begins with a byte for its type: see elementWriters.
type Words struct {
	redis.NoFields
	Prefix    string   // the caller's token allows only names with this prefix
	Command   string   // the name of the command's row
	Arguments [][]byte // without the command's name

	polls bool // the command runs as a Poll, and must not write
}

// ReadWords is a command with a handler that only reads.
type ReadWords struct{ Words }

// Record encodes or decodes the command.
func (w *Words) Record(r *codec.Record) {
	r.String(&w.Prefix)
	r.String(&w.Command)
	r.Values(&w.Arguments)
}

// Names returns the keys that the command's row declares.
func (w *Words) Names() []string {
	if cmd := rowsByName[w.Command]; cmd != nil {
		return cmd.KeysIn(w.Arguments)
	}
	return nil
}

// DropGuard clears the token's prefix before deduplication compares a retry with its original,
// because the retry may use another token.
func (w *Words) DropGuard() { w.Prefix = "" }

// RowWriteOf returns the operation that describes an encoded write. o is the operation that the
// write's kind selects, and all writing commands with a handler share one kind. For such a command,
// RowWriteOf returns the operation of the command's row, which has the command's own name, version
// and flags. For any other write, it returns o.
func RowWriteOf(o *execution.Operation, command []byte) *execution.Operation {
	if o != wordsOperation {
		return o
	}
	_, command = operation.SplitDatabase(command)
	d := codec.NewDecoder(command[1:])
	d.Bytes() // skips the prefix
	if ofRow := rowOperations[string(d.Bytes())]; ofRow != nil && !ofRow.Read {
		return ofRow
	}
	return o
}

func applyWords(x *Execution, ctx *statemachine.Context, w Words) Reply {
	return w.run(x, ctx, false)
}

func readWords(x *Execution, ctx *statemachine.Context, w ReadWords) Reply {
	return w.run(x, ctx, true)
}

func (w *Words) run(x *Execution, ctx *statemachine.Context, isRead bool) Reply {
	cmd := rowsByName[w.Command]
	if cmd == nil || !x.Rules.HasCommand(cmd.Since) || cmd.isRead() != isRead ||
		!cmd.Takes(cmd.NameWords()+len(w.Arguments)) {
		return Reply{Code: execution.BadRequest}
	}
	cost := 0
	cmd.ChargeParsing(w.Arguments, func(steps int) { cost += steps * redis.CostPerStep })
	if !x.ChargeWork(execution.Cost, cost) {
		return Reply{Code: execution.TooCostly}
	}
	return checked.Run(x, ctx, cmd.handler, checked.Request{
		Command: &cmd.Command, Arguments: w.Arguments, Prefix: w.Prefix, Polls: w.polls,
	})
}
