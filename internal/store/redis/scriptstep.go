package redis

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// ScriptCaller has the methods that a plan needs from a script, besides those of Caller.
type ScriptCaller interface {
	// StepCache returns the memory for the command's first step, or nil if it has a step already.
	StepCache() *StepCache
	// AddScriptStep is like Caller.AddStep, for a step that has its prices already.
	AddScriptStep(step *scriptStep) error
	// AbortsAtLimits reports whether an argument above a limit ends the script.
	AbortsAtLimits() bool
}

// scriptStep is an operation that a script will execute, with its argument and its prices. The
// argument is never encoded.
type scriptStep struct {
	operation   *execution.Operation
	argument    operation.Argument
	role        operation.Role // the role that the operation requires
	price       int            // the fixed price in steps; see priceOf
	surcharge   int            // further fixed steps from cluster version 6 on; see surchargeOf
	costPerStep int            // the amount of Editor.Cost that counts as one step
}

// newScriptStep returns the step for an operation with an argument.
func newScriptStep(o *execution.Operation, a operation.Argument) scriptStep {
	step := scriptStep{operation: o, argument: a, role: o.RequiredRole(), surcharge: surchargeOf(o)}
	step.price, step.costPerStep = priceOf(o)
	return step
}

// StepCache lets all calls of one command reuse the memory of their first step. It holds two steps,
// because commands such as DEL choose between two operations.
type StepCache struct{ Latest, Previous scriptStep }

// Release zeroes the latest argument, so that the cache keeps none of the command's data in memory.
func (c *StepCache) Release() {
	if c.Latest.operation != nil {
		c.Latest.operation.Reset(c.Latest.argument)
	}
}

// addStep is like Plan.Step, but does not allocate for the first step of a command in a script.
func addStep[In any, P argument[In]](p *Plan, in In, f Format) {
	var cache *StepCache
	if p.script != nil && p.Err == nil {
		cache = p.script.StepCache()
	}
	if cache == nil {
		p.Step(in, f)
		return
	}
	a, ok := cache.Latest.argument.(P)
	if !ok {
		cache.Latest, cache.Previous = cache.Previous, cache.Latest
		a, ok = cache.Latest.argument.(P)
	}
	if !ok {
		a = new(In)
		cache.Latest = newScriptStep(dataOperations.Of(in), a)
	}
	*a = in
	p.Err = p.script.AddScriptStep(&cache.Latest)
	p.Format = f
}
