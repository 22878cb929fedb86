package history

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// wrong returns what is impossible about an operation, "" if nothing is.
func (op *Op) wrong() string {
	if text := op.Args.wrong(op.Op); text != "" {
		return text
	}
	switch op.Outcome {
	case Applied, NotApplied, Unknown:
	default:
		return fmt.Sprintf("unknown outcome %q", op.Outcome)
	}
	answered := op.Outcome == Applied && !IsAnswer(op.Code)
	switch {
	case op.CallNs < 0 || op.ReturnNs < op.CallNs:
		return fmt.Sprintf("an operation has an invalid time range: it is called at %d ns and returns "+
			"at %d ns", op.CallNs, op.ReturnNs)
	case op.Key != "" && !op.Writes():
		return "a read has an idempotency key, which only a write may have"
	case op.Script && (!op.RESP || op.Op != Txn):
		return "a script must be a transaction over the Redis protocol"
	case !op.Script && op.has(func(do string) bool { return do == Move }):
		return "a move is outside a script"
	case op.RESP && (!op.Args.fitsRESP(op.Op) || op.Args.Else != nil && !op.Script):
		return "an operation over the Redis protocol has arguments that only HTTP has"
	case !op.RESP && op.has(OnCollection):
		return "an operation over HTTP names a collection, which only the Redis protocol has"
	case answered && op.Code != "":
		return fmt.Sprintf("an operation was applied, but has the error code %q, which an applied "+
			"operation cannot have", op.Code)
	case answered && op.Result == nil:
		return "an operation was applied without an error, but has no result"
	case !answered && op.Result != nil:
		return fmt.Sprintf("an operation with outcome %s and code %q must not have a result", op.Outcome,
			op.Code)
	case answered:
		return op.Result.wrong(op.Op, &op.Args)
	}
	return ""
}

// has reports whether the operation, or one of its steps, passes a test.
func (op *Op) has(test func(do string) bool) bool {
	return test(op.Op) || slices.ContainsFunc(slices.Concat(op.Args.Then, op.Args.Else),
		func(s Step) bool { return test(s.Do) })
}

// wrong returns what is impossible about the arguments of an operation.
func (a *Args) wrong(operation string) string {
	if OnCollection(operation) || a.Collection != "" || a.Database != 0 {
		return a.wrongCollection(operation)
	}
	kind, name := "stack", a.Stack
	switch operation {
	case Push, Pop, Top, Size, Items, Reserve, Ack, Nack, Extend, Describe, Delayed, Cancel:
	case Pause, Resume:
	case ReserveMany, Move:
		name = strings.Join(a.Stacks, "")
	case Put, Delete, Incr:
		kind, name = "key", a.Key
	case Decide:
		kind, name = "decision", a.Name
	case Get:
		kind, name = "key", a.Thing()
	case Txn:
		return a.wrongTxn()
	default:
		return fmt.Sprintf("unknown operation %q", operation)
	}
	switch {
	case name == "":
		return "an operation names no " + kind
	case name != a.Stack+a.Key+a.Name+strings.Join(a.Stacks, "") ||
		(a.Stacks != nil) != (operation == ReserveMany || operation == Move) ||
		a.If != nil || a.Then != nil || a.Else != nil:
		return fmt.Sprintf("a %s names more than one %s", operation, kind)
	case operation == Move && (len(a.Stacks) != 2 || a.Stacks[0] == a.Stacks[1]):
		return "a move must name two different stacks"
	case operation == Push && len(a.Values) == 0:
		return "a push has no values"
	case (operation == Pop || operation == ReserveMany) && a.Count < 1:
		return fmt.Sprintf("a %s has a count of %d; the minimum is 1", operation, a.Count)
	case (operation == Reserve || operation == ReserveMany || operation == Extend) && a.LeaseMs < 1:
		return fmt.Sprintf("a lease lasts for %d ms; the minimum is 1", a.LeaseMs)
	case operation == Incr && a.By == 0:
		return "an incr adds 0; the amount must not be zero"
	case min(a.DelayMs, a.BackoffMs, a.MaxBackoffMs) < 0:
		return "a delay or backoff is negative"
	}
	if _, err := time.Parse(time.RFC3339, a.At); a.At != "" && err != nil {
		return fmt.Sprintf("invalid time %q", a.At)
	}
	if a.TTL != "" {
		if ttl, err := time.ParseDuration(a.TTL); err != nil || ttl < time.Millisecond {
			return fmt.Sprintf("invalid TTL %q", a.TTL)
		}
	}
	return ""
}

func (a *Args) wrongTxn() string {
	if a.Thing() != "" {
		return "a transaction has a top-level stack, key or decision; only its conditions and steps " +
			"may have one"
	}
	for i := range a.If {
		c := &a.If[i]
		tests := 0
		for _, given := range []bool{c.Exists != nil, c.Revision > 0, c.Value != nil, c.Size != nil} {
			if given {
				tests++
			}
		}
		if tests != 1 || c.Thing() == "" || c.Thing() != c.Stack+c.Key+c.Name {
			return "a condition must test exactly one stack, key or decision"
		}
	}
	for _, steps := range [][]Step{a.Then, a.Else} {
		for i := range steps {
			s := &steps[i]
			if s.Do == Txn {
				return "a transaction is nested in another"
			}
			if s.At != "" {
				return "a step has a time, which can be checked only outside a transaction"
			}
			if text := s.wrong(s.Do); text != "" {
				return text
			}
		}
	}
	return ""
}

func (a *Args) fitsRESP(operation string) bool {
	switch operation {
	case Push, Pop, Move, Top, Size, Put, Get, Incr, Decide:
		return a.Revision == 0 && !a.Delays()
	case Delete:
		return a.Revision == 0 && a.Exists == nil
	}
	return OnCollection(operation) || operation == Txn &&
		!slices.ContainsFunc(slices.Concat(a.Then, a.Else),
			func(s Step) bool { return !s.fitsRESP(s.Do) })
}

// Steps returns the steps that a transaction does when its conditions hold, or when they do not.
func (a *Args) Steps(held bool) []Step {
	if held {
		return a.Then
	}
	return a.Else
}

// wrong returns what is impossible about the answer to an operation.
func (r *Result) wrong(operation string, a *Args) string {
	steps := a.Steps(r.Succeeded)
	switch {
	case r.Code != "" && IsAnswer(r.Code):
	case r.Code != "":
		return fmt.Sprintf("a step has the unknown code %q", r.Code)
	case r.Size < 0:
		return fmt.Sprintf("a result has the negative stack size %d", r.Size)
	case operation == Get && len(r.Values) != 1:
		return fmt.Sprintf("a get returns %d values, expected 1", len(r.Values))
	case operation == Reserve && (r.Lease > 0) != (len(r.Values) == 1):
		return fmt.Sprintf("a reserve returns lease ID %d and %d values, expected a lease with one "+
			"value, or neither", r.Lease, len(r.Values))
	case len(r.IDs) > 0 && len(r.IDs) != len(a.Values):
		return fmt.Sprintf("a push of %d values returns %d IDs", len(a.Values), len(r.IDs))
	case len(r.Results) != len(steps):
		return fmt.Sprintf("a transaction executed %d steps, but has %d results", len(steps),
			len(r.Results))
	}
	for i := range steps {
		if text := r.Results[i].wrong(steps[i].Do, &steps[i].Args); text != "" {
			return text
		}
	}
	return ""
}

// wrong returns what is impossible about an event.
func (e *Event) wrong() string {
	switch {
	case e.Event != Put && e.Event != Delete && e.Event != Expire:
		return fmt.Sprintf("unknown event type %q", e.Event)
	case e.Key == "" || e.Revision == 0:
		return "an event has no key or no revision"
	}
	return ""
}
