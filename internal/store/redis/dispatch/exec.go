package dispatch

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// Exec executes operations of Redis in order, as one request. A step that fails changes nothing,
// and the later steps still run, unless the failed step has reached a limit. Reply.Values has the
// encoded reply to each step. If a watched name has changed, no step is executed, and the code is
// RevisionMismatch.
type Exec redis.StepList

// Record encodes or decodes the request.
func (c *Exec) Record(r *codec.Record) { (*redis.StepList)(c).Record(r) }

// Names returns the watched names, and the names that the steps use.
func (c *Exec) Names() (names []string) {
	for _, w := range c.Watched {
		names = append(names, w.Name)
	}
	for _, step := range c.Steps {
		if o := StepOf(step); o != nil {
			names = append(names, o.Names(step)...)
		}
	}
	return names
}

// Written returns the names in the steps that are writes, sorted.
func (c *Exec) Written() []string {
	isRead := func(step []byte) bool { return Operations.Write(step) == nil }
	writes := Exec{Steps: slices.DeleteFunc(slices.Clone(c.Steps), isRead)}
	return slices.Compact(slices.Sorted(slices.Values(writes.Names())))
}

// DropGuard removes the watched names, so that deduplication ignores them. A client that retries
// may have sent WATCH again, which gives the names a different Watch.Op.
func (c *Exec) DropGuard() { c.Watched = nil }

// ReadExec is an Exec whose steps are all reads. It does not go through the log.
type ReadExec struct{ Exec }

// DatabaseOfStep returns the database of a step. A step that names no database uses ofExec, the
// database of the enclosing Exec.
func DatabaseOfStep(step []byte, ofExec int) int {
	if own := operation.DatabaseOf(step); own != 0 {
		return own
	}
	return ofExec
}

// exec executes a pipeline or a transaction. It undoes a transaction that reaches a limit.
func exec(x *Execution, ctx *statemachine.Context, c Exec) Reply {
	if len(c.Steps) > redis.MaxExecSteps {
		return Reply{Code: execution.BadRequest}
	}
	if c.Pipelined {
		x.SetLimits(redis.PipelineLimits(x, ctx))
		x.Effect.Pipeline = true
		x.Scripts.Trial = true
		x.AllOrNothing = true
	}
	if c.Pipelined || !x.Rules.Refusals {
		return execSteps(x, ctx, &c, false)
	}
	x.AllOrNothing = true
	x.InTransaction = true
	before := x.Checkpoint()
	r := execSteps(x, ctx, &c, false)
	if r.Code == execution.Refused {
		x.RollBack(before)
	}
	return r
}

func readExec(x *Execution, ctx *statemachine.Context, q ReadExec) Reply {
	return execSteps(x, ctx, &q.Exec, true)
}

// execSteps checks the watched names, and then executes the steps of an Exec in order.
func execSteps(x *Execution, ctx *statemachine.Context, c *Exec, readOnly bool) Reply {
	outer := x.Database()
	defer x.Select(outer)
	for _, w := range c.Watched {
		if w.Database >= operation.Databases {
			return Reply{Code: execution.BadRequest}
		}
		x.Select(int(w.Database))
		if x.ChangedSince(w.Name, w.Op) {
			return Reply{Code: execution.RevisionMismatch}
		}
	}
	replies := &x.StepReplies
	var r Reply
	for i, step := range c.Steps {
		x.Select(DatabaseOfStep(step, outer))
		if x.Effect.Pipeline && isScript(step) {
			execPipelinedScript(x, ctx, step, &r)
		} else {
			execStep(x, ctx, step, readOnly, &r)
		}
		if r.Code.ExceedsLimits() {
			if readOnly || x.Overdrawn(0) || x.Scripts.TrialExceeded && !c.Pipelined {
				return Reply{Code: r.Code}
			} else if c.Pipelined {
				break
			}
		}
		if x.AllOrNothing && !c.Pipelined && redis.LimitOf(&r) != "" {
			r = redis.Refuse(r, ctx.Settings, x.OutOfMemory)
			r.Refusal.Step = uint64(i)
			return r
		}
		replies.AddReply(&r)
		x.Values.Reset()
	}
	return Reply{Values: replies.All}
}

// execPipelinedScript executes a script of a pipeline as a trial, which has low limits. If the
// script reaches them, it is undone, and the pipeline ends before it.
func execPipelinedScript(x *Execution, ctx *statemachine.Context, step []byte, r *Reply) {
	before := x.Checkpoint()
	budget := x.Budget
	cost := x.Cost
	execStep(x, ctx, step, false, r)
	if x.Scripts.TrialExceeded && x.Scripts.Changed && !x.Overdrawn(0) {
		// Both terms include the steps of the pipeline's earlier scripts, so those count twice. That must
		// stay, because released versions apply the entry the same way.
		budget.Scripts.Steps += x.Scripts.Steps
		x.Budget = budget
		x.Cost = cost
		x.RollBack(before)
	} else {
		x.Release(before)
	}
	x.Scripts.TrialExceeded = false
}

// execStep executes a step, and sets r to its reply.
func execStep(x *Execution, ctx *statemachine.Context, step []byte, readOnly bool, r *Reply) {
	o := findOperationIn(stepOperations, step)
	a, err := x.StepDecoder.Decode(o, step)
	defer x.StepDecoder.Release()
	x.ReleaseDicts()
	if err != nil || readOnly && !o.Read {
		*r = Reply{Code: execution.BadRequest}
		return
	}
	price, perStep := redis.PriceOf(o)
	x.ScansNames = perStep != redis.CostPerStep
	if x.ChargeWork(execution.Cost, keyspace.TouchCost) &&
		x.ChargeWork(execution.Steps, price+redis.SurchargeOf(o)) {
		lap := StartLap(x, o, step)
		*r = o.Do(x, ctx, a)
		x.Stopwatch.Stop(lap, o, step)
	} else {
		*r = Reply{Code: execution.TooCostly}
	}
	r.Kind = execution.KindOf(o)
}

// HasScripts reports whether the argument of a write runs or compiles a script.
func HasScripts(a operation.Argument) bool {
	switch c := a.(type) {
	case *scripting.Eval, *scripting.LoadScript:
		return true
	case *Exec:
		return slices.ContainsFunc(c.Steps, isScript)
	}
	return false
}

func isScript(step []byte) bool {
	o := findOperationIn(stepOperations, step)
	return o != nil && o.Scripted
}
