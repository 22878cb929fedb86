package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// execute runs the request as the next op, or returns the code with which it is refused.
func (s *State) execute(r *api.Request) (Outcome, api.Code) {
	if r.Kind == api.MachineCommand {
		return s.executeCommand(r)
	}
	reply, code := s.executeBuiltin(r)
	return Outcome{Reply: reply}, code
}

// executeBuiltin runs a request whose command the State decodes itself.
func (s *State) executeBuiltin(r *api.Request) (reply []byte, code api.Code) {
	switch r.Kind {
	case api.SettingsCommand:
		change, err := api.DecodeSettings(r.Command)
		if err != nil {
			return nil, api.CodeBadCommand
		}
		s.point.Op++
		return s.applySettings(change), ""
	case api.OpenSession:
		return s.openSession(r.Identity.Scope, r.Command)
	case api.KeepSession:
		return s.keepSession(r.Identity.Scope, r.Command)
	case api.CloseSession:
		return s.closeSession(r.Identity.Scope, r.Command)
	case api.FenceRequest:
		return s.fenceRequest(r)
	case api.FreeRequest:
		return s.freeRequest(r)
	case api.CommandList:
		return s.executeList(r.Command)
	}
	panic("statemachine: the decoder has accepted an unknown request kind")
}

// executeCommand passes a command to the machine, and charges its work to the batch and the entry.
func (s *State) executeCommand(r *api.Request) (Outcome, api.Code) {
	allowance, overAllowanceCode := s.allowance(r)
	s.point.Op++
	ctx := s.newContext()
	ctx.Allowance = allowance
	ctx.Trial = s.isMetered() && r.IsTrial()
	ctx.EntryFull = s.stepsInEntry >= entrySteps
	ctx.PrefersRope = true
	if !ctx.Trial && s.options.BeforeLong != nil && s.mayRunLong(r.Command) {
		s.options.BeforeLong()
	}

	s.inMachine = true
	outcome := s.machine.Apply(ctx, r.Command)
	assert(ctx.Op == s.point.Op, "a request keeps its op")
	s.inMachine = false

	s.charge(&outcome)
	s.collectOffers(outcome.Offers)
	if outcome.Refusal == NotRefused {
		s.point.Op += outcome.ExtraOps
		return outcome, ""
	}
	s.point.Op-- // a refused command uses no op
	switch {
	case outcome.Refusal == OverAllowance:
		return Outcome{}, overAllowanceCode
	case outcome.Refusal == OverQuota:
		return Outcome{}, api.CodeNoSpace
	case ctx.EntryFull:
		return Outcome{}, api.CodeOverload
	default: // a trial has run out of steps
		return Outcome{}, api.CodeLongScript
	}
}

// wrapMachinePanic adds the entry's position and the op to a panic of the machine. The caller
// must defer it.
func (s *State) wrapMachinePanic() {
	if !s.inMachine {
		return
	}
	if value := recover(); value != nil {
		panic(&MachinePanic{Index: s.point.Index, Term: s.point.Term, Op: s.point.Op,
			Value: value})
	}
}
