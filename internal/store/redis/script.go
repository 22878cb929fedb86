package redis

import (
	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/lua"
)

// interpreter runs the scripts of one Execution. Between two runs it keeps only empty memory.
type interpreter struct {
	x     *Execution
	state *lua.State

	out     resp.Writer // the reply of the script
	command scriptCommand

	scriptRun
}

// scriptRun is the state of one run.
type scriptRun struct {
	ctx      *statemachine.Context
	access   Access
	readOnly bool
	refuses  bool // see refusal.go
	maxRoom  int  // for the reply to a command
	limits   lua.Cost
	maxReply int                  // bytes
	request  execution.Budget     // of the request, while the commands of the script have their own
	undo     *keyspace.Checkpoint // nil before the first write, and in a trial
}

func interpreterOf(x *Execution) *interpreter {
	in, ok := x.Interpreter.(*interpreter)
	if !ok {
		in = &interpreter{x: x, state: lua.NewState(globals), out: resp.Writer{RESP3: true}}
		in.state.Host, in.command.interpreter, x.Interpreter = in, in, in
		in.command.writer.state = in.state
		in.command.replies.interpreter = in
		in.command.format = Formatter{ReplyWriter: &in.command.writer, Replies: &in.command.replies}
	}
	return in
}

// run runs a script. One that fails keeps its writes, unless it has reached a limit.
func (in *interpreter) run(
	ctx *statemachine.Context, script *keyspace.Script, c *Eval, readOnly bool,
) Reply {
	x, p := in.x, script.Compiled.(*program)
	if readOnly && p.hasShebang && !p.noWrites && c.Role > operation.Reader {
		return errorReply(x,
			ReplyError("ERR Can not execute a script with write flag using *_ro command."))
	}
	in.scriptRun = scriptRun{
		ctx: ctx, access: c.Access, readOnly: readOnly || p.noWrites, limits: limitsOfRun(x, ctx),
		maxReply: x.Room(), maxRoom: roomOfWrite(x, ctx), refuses: x.Rules.Refusals,
	}
	if x.Effect.Pipeline {
		in.maxReply = maxPipelineRoom
	}
	in.state.Seed = statemachine.Mix(statemachine.Mix(ctx.Op, ctx.ReadTime), uint64(x.Scripts.Steps))
	if x.Scripts.Nonce != 0 {
		in.state.Seed = statemachine.Mix(in.state.Seed, x.Scripts.Nonce)
	}
	in.state.Collects = in.refuses && !x.Scripts.Trial // a trial that reaches a limit is run again
	defer in.release()

	// The commands of a script count as steps, and not towards the limits of the request.
	cost, database := x.Cost, x.Database()
	in.request = x.Budget
	x.Whole = x.Whole || in.refuses
	limit := in.interpret(p, c)
	in.request.Scripts = x.Scripts
	x.Budget, x.Cost = in.request, cost
	used := in.state.Used().Steps
	x.Scripts.Steps += used
	x.Scripts.SharedSteps += max(used-ownSteps, 0)

	if in.undo != nil && limit != nil {
		x.RollBack(*in.undo)
	} else if in.undo != nil {
		x.Release(*in.undo)
	}
	if x.Select(database); limit != nil {
		if !in.refuses {
			limit = explainLimit(limit, in.limits, ctx.Settings)
		}
		return stopScript(x, ctx, limit)
	}
	return encodedReply(x, in.out.Bytes())
}

// interpret writes the script's result or error to in.out, or returns the limit that has ended it.
func (in *interpreter) interpret(p *program, c *Eval) (limit error) {
	// A panic would end every node, and again at every restart.
	defer func() {
		if recover() != nil {
			limit, in.x.Interpreter = errInterpreter, nil
		}
	}()
	s := in.state
	return s.Run(in.limits, func() {
		s.SetGlobal("KEYS", listOf(s, c.Keys))
		s.SetGlobal("ARGV", listOf(s, c.Args))
		var result lua.Value
		if failure := s.TryCall(func() { result = s.Call(p.main) }); failure != nil {
			in.writeFailure(failure, c.Digest)
		} else {
			in.writeValue(result, 0)
		}
		in.reserve(0)
	})
}

// release ends a run. The bytes of its reply stay valid until the next run.
func (in *interpreter) release() {
	in.out.Reset()
	in.command.release()
	in.command.writer.resp3 = false
	in.scriptRun = scriptRun{}
}

// beforeWrite makes sure that the script can be undone.
func (in *interpreter) beforeWrite() {
	m := &in.x.Scripts
	if m.Changed = true; !m.Trial && in.undo == nil {
		in.undo = new(in.x.Checkpoint())
		m.Steps += checkpointSteps
	}
	in.x.Effect.Scripted = true
}

// stretch makes room for an element that a command has returned: in the replies to later commands,
// in the script's memory, and in its result. The memory has space for three copies, because a
// script may decode the element and return it.
func (in *interpreter) stretch(bytes int) {
	in.maxRoom = max(in.maxRoom, bytes+execution.Headroom)
	in.state.RaiseBytes(3 * int64(bytes))
	in.request.Stretch(bytes)
	in.maxReply = in.request.Room()
}

// countWritten counts bytes that outlive the run.
func (in *interpreter) countWritten(bytes int) {
	m := &in.x.Scripts
	if m.Written += int64(bytes); m.Written > max(minWrittenBytes, in.limits.Bytes/2) {
		in.state.Abort(errWritten)
	}
}
