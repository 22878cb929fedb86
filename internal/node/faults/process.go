package faults

import "context"

// ProcessAction is a request to kill, stop, start, restart, pause or resume a node's process.
type ProcessAction struct {
	Node uint64
	Do   string // one of api.ProcessActions
	Wait bool   // return only once the action has completed

	Key     string // idempotency key: the action is executed once per key; "": none
	Request string // a digest of the request; used only with Key
	Check   bool   // only look up Key, and execute nothing
}

// ProcessFunc executes an action, and reports whether it is a duplicate that was executed under the
// same key before. The error is a *ProcessError, or an error of idempotency.Table.Do.
type ProcessFunc func(context.Context, ProcessAction) (replayed bool, err error)

// ProcessError explains why an action was rejected, and what to do next.
type ProcessError struct{ Detail, Next string }

func (e *ProcessError) Error() string { return e.Detail }
