package scripting

import (
	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// interpreter runs the scripts of one Execution. Between runs it keeps buffers, but no data.
type interpreter struct {
	x     *Execution
	state *lua.State

	result  resp.Writer // the script's result, in RESP3
	command scriptCommand

	scriptRun
}

// scriptRun is the state of one run.
type scriptRun struct {
	ctx      *statemachine.Context
	access   redis.Access
	readOnly bool
	// undoesRequest is set if reaching a limit undoes the whole request. The script then cannot catch
	// the limit's error.
	undoesRequest bool

	limits         lua.Cost
	maxReplyBytes  int // the size limit of the reply to one command, in bytes
	maxResultBytes int // the size limit of the script's result, in bytes

	// requestBudget saves the request's budget while each command of the script runs with a separate
	// budget.
	requestBudget execution.Budget
	// checkpoint is the state to roll back to, taken at the script's first write. It is nil until
	// then. It stays nil in a trial (a first attempt with low limits), which the caller undoes.
	checkpoint *keyspace.Checkpoint
}

// interpreterOf returns the interpreter of an Execution, and creates it on first use.
func interpreterOf(x *Execution) *interpreter {
	if in, ok := x.Interpreter.(*interpreter); ok {
		return in
	}
	in := &interpreter{x: x, state: lua.NewState(globals), result: resp.Writer{RESP3: true}}
	in.state.Host = in
	c := &in.command
	c.interpreter = in
	c.writer.state = in.state
	c.replies.interpreter = in
	c.formatter = redis.Formatter{ReplyWriter: &c.writer, Replies: &c.replies}
	x.Interpreter = in
	return in
}

// run runs a script, and returns its reply. A script that raises an error keeps its writes, as in
// Redis. A script that reaches a limit is undone.
func (in *interpreter) run(
	ctx *statemachine.Context, script *keyspace.Script, c *Eval, readOnly bool,
) Reply {
	x := in.x
	p := script.Compiled.(*program)
	if readOnly && p.hasShebang && !p.noWrites && c.Role > operation.Reader {
		return errorReply(x,
			redis.ReplyError("ERR Can not execute a script with write flag using *_ro command."))
	}
	in.begin(ctx, c.Access, readOnly || p.noWrites)
	defer in.release()

	database := x.Database()
	limit := in.interpretAndCharge(p, c)
	if in.checkpoint != nil && limit != nil {
		x.RollBack(*in.checkpoint)
	} else if in.checkpoint != nil {
		x.Release(*in.checkpoint)
	}
	x.Select(database) // a SELECT lasts only until the script ends

	if limit == nil {
		return encodedReply(x, in.result.Bytes())
	}
	if !in.undoesRequest {
		limit = explainLimitV5(limit, in.limits, ctx.Settings)
	}
	return retryOrRefuse(x, ctx, limit)
}

// begin sets the limits and the random seed of a run.
func (in *interpreter) begin(ctx *statemachine.Context, access redis.Access, readOnly bool) {
	x := in.x
	in.scriptRun = scriptRun{
		ctx:            ctx,
		access:         access,
		readOnly:       readOnly,
		undoesRequest:  x.Rules.Refusals,
		limits:         limitsOfRun(x, ctx),
		maxReplyBytes:  redis.WriteReplyLimit(x, ctx),
		maxResultBytes: x.Room(),
	}
	if x.Effect.Pipeline {
		in.maxResultBytes = redis.MaxPipelineRoom
	}
	in.state.Seed = statemachine.Mix(statemachine.Mix(ctx.Op, ctx.ReadTime), uint64(x.Scripts.Steps))
	if x.Scripts.Nonce != 0 {
		in.state.Seed = statemachine.Mix(in.state.Seed, x.Scripts.Nonce)
	}
	// A trial (a first attempt with low limits) needs no garbage collection: if it runs out of memory,
	// the script is retried with the full limits.
	in.state.Collects = in.undoesRequest && !x.Scripts.Trial
}

// interpretAndCharge calls interpret, and charges the request for the script's steps. The script's
// commands also add to the request's cost and budget counters, although the steps already include
// their work. To avoid charging that work twice, interpretAndCharge restores those counters
// afterwards.
func (in *interpreter) interpretAndCharge(p *program, c *Eval) (limit error) {
	x := in.x
	requestCost := x.Cost
	in.requestBudget = x.Budget
	x.AllOrNothing = x.AllOrNothing || in.undoesRequest

	limit = in.interpret(p, c)

	in.requestBudget.Scripts = x.Scripts
	x.Budget = in.requestBudget
	x.Cost = requestCost
	usedSteps := in.state.Used().Steps
	x.Scripts.Steps += usedSteps
	x.Scripts.SharedSteps += max(usedSteps-ownSteps, 0)
	return limit
}

// interpret writes the script's result or error to in.result, or returns the error for the limit
// that has ended the script.
func (in *interpreter) interpret(p *program, c *Eval) (limit error) {
	// An uncaught panic would crash every node, and again whenever a node replays the entry.
	defer func() {
		if recover() != nil {
			limit = redis.ErrInterpreter
			in.x.Interpreter = nil
		}
	}()
	s := in.state
	return s.Run(in.limits, func() {
		s.SetGlobal("KEYS", s.NewStringList(c.Keys))
		s.SetGlobal("ARGV", s.NewStringList(c.Args))
		var result lua.Value
		if failure := s.TryCall(func() { result = s.Call(p.main) }); failure != nil {
			in.writeFailure(failure, c.Digest)
		} else {
			in.writeValue(result, 0)
		}
		in.reserveResult(0)
	})
}

// release ends a run. The bytes of its reply stay valid until the next run.
func (in *interpreter) release() {
	in.result.Reset()
	in.command.release()
	in.command.writer.resp3 = false
	in.scriptRun = scriptRun{}
}

// beforeWrite takes a checkpoint before the script's first write, so that the script can be undone.
// A trial (a first attempt with low limits) needs no checkpoint of its own, because its caller
// undoes it.
func (in *interpreter) beforeWrite() {
	scripts := &in.x.Scripts
	scripts.Changed = true
	if !scripts.Trial && in.checkpoint == nil {
		in.checkpoint = new(in.x.Checkpoint())
		scripts.Steps += checkpointSteps
	}
	in.x.Effect.Scripted = true
}

// raiseLimitsFor lets the script handle an oversized element that a command has returned. It raises
// the limits on later replies, on the script's memory, and on its result. The memory limit allows
// for three copies of the element, because a script may decode the element and return it.
func (in *interpreter) raiseLimitsFor(bytes int) {
	in.maxReplyBytes = max(in.maxReplyBytes, bytes+execution.Headroom)
	in.state.RaiseBytes(3 * int64(bytes))
	in.requestBudget.Stretch(bytes)
	in.maxResultBytes = in.requestBudget.Room()
}

// countWritten counts bytes that the script has stored, and ends the script if the request stores
// too much.
func (in *interpreter) countWritten(bytes int) {
	scripts := &in.x.Scripts
	scripts.Written += int64(bytes)
	if scripts.Written > max(minWrittenBytes, in.limits.Bytes/2) {
		in.state.Abort(errWritten)
	}
}
