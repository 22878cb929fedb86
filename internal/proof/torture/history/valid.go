package history

import (
	"fmt"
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
		return fmt.Sprintf("an operation is called at %d and returns at %d", op.CallNs, op.ReturnNs)
	case op.Key != "" && !op.Writes():
		return "a read has an idempotency key"
	case answered && op.Code != "":
		return fmt.Sprintf("an operation was applied with the code %q", op.Code)
	case answered != (op.Result != nil):
		return fmt.Sprintf("an operation is %s, code %q, and has a result: %t", op.Outcome, op.Code,
			op.Result != nil)
	case answered:
		return op.Result.wrong(op.Op, &op.Args)
	}
	return ""
}

// wrong returns what is impossible about the arguments of an operation.
func (a *Args) wrong(operation string) string {
	kind, name := "stack", a.Stack
	switch operation {
	case Push, Pop, Top, Size, Items, Reserve, Ack, Nack, Extend, Describe:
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
	case name != a.Stack+a.Key+a.Name || a.If != nil || a.Then != nil || a.Else != nil:
		return fmt.Sprintf("a %s names more than one %s", operation, kind)
	case operation == Push && len(a.Values) == 0:
		return "a push has no values"
	case operation == Pop && a.Count < 1:
		return fmt.Sprintf("a pop takes %d items", a.Count)
	case (operation == Reserve || operation == Extend) && a.LeaseMs < 1:
		return fmt.Sprintf("a lease lasts for %d ms", a.LeaseMs)
	case operation == Incr && a.By == 0:
		return "an incr adds nothing"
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
		return "a transaction names a stack, key or decision outside its steps"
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
			if text := s.wrong(s.Do); text != "" {
				return text
			}
		}
	}
	return ""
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
	case r.Size < 0:
		return fmt.Sprintf("a stack holds %d items", r.Size)
	case operation == Get && len(r.Values) != 1:
		return fmt.Sprintf("a get returns %d values", len(r.Values))
	case operation == Reserve && (r.Lease > 0) != (len(r.Values) == 1):
		return fmt.Sprintf("lease %d covers %d values", r.Lease, len(r.Values))
	case len(r.Results) != len(steps):
		return fmt.Sprintf("%d steps have %d results", len(steps), len(r.Results))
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
