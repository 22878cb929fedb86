package redis

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// ScriptCaller has the methods that a plan needs from a script, besides those of Caller.
type ScriptCaller interface {
	// FirstStepCache returns the memory for the command's first step, or nil if the command already
	// has a step.
	FirstStepCache() *StepCache
	// AddScriptStep is like Caller.AddStep, for a step whose prices have already been computed.
	AddScriptStep(step *ScriptStep) error
	// AbortsAtLimits reports whether the script is aborted if one of its commands reaches a limit
	// during planning. Not even pcall catches such an abort.
	AbortsAtLimits() bool
}

// ScriptStep is an operation that a script will execute, with its argument and its prices. The
// Argument is never encoded.
type ScriptStep struct {
	Operation   *execution.Operation
	Argument    operation.Argument
	Role        operation.Role // the role that the operation requires
	Price       int            // the fixed price in steps; see PriceOf
	Surcharge   int            // further fixed steps from cluster version 6 on; see SurchargeOf
	CostPerStep int            // the amount of Editor.Cost that counts as one step
}

// NewScriptStep returns the step for an operation with an argument.
func NewScriptStep(o *execution.Operation, a operation.Argument) ScriptStep {
	step := ScriptStep{Operation: o, Argument: a, Role: o.RequiredRole(), Surcharge: SurchargeOf(o)}
	step.Price, step.CostPerStep = PriceOf(o)
	return step
}

// StepCache lets a script reuse the memory of a command's first step each time it calls that
// command. It holds two steps, because commands such as DEL choose between two operations.
type StepCache struct{ Latest, Previous ScriptStep }

// Release zeroes the latest argument, so that the cache keeps none of the command's data in memory.
func (c *StepCache) Release() {
	if c.Latest.Operation != nil {
		c.Latest.Operation.Reset(c.Latest.Argument)
	}
}

// AddStep is like Plan.Step, but does not allocate for the first step of a command in a script.
func AddStep[In any, P argument[In]](p *Plan, in In, f Format) {
	var cache *StepCache
	if p.Script != nil && p.Err == nil {
		cache = p.Script.FirstStepCache()
	}
	if cache == nil {
		p.Step(in, f)
		return
	}
	a, ok := cache.Latest.Argument.(P)
	if !ok {
		cache.Latest, cache.Previous = cache.Previous, cache.Latest
		a, ok = cache.Latest.Argument.(P)
	}
	if !ok {
		a = new(In)
		cache.Latest = NewScriptStep(dataOperations.Of(in), a)
	}
	*a = in
	p.Err = p.Script.AddScriptStep(&cache.Latest)
	p.Format = f
}
