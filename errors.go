package drystone

import (
	"cmp"
	"errors"
	"strings"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Error is the error of a failed call; [client.Error] documents its fields. To refuse a call, an
// operation returns an Error with Status, Code and Title:
//
//	var ErrNoKey = &drystone.Error{Status: 404, Code: "no_such_key", Title: "no such key"}
//
// The caller receives an equal error, so errors.Is(err, ErrNoKey) is true. errors.Is compares the
// codes, but an application's error never matches one of drystone's own that has the same code.
//
// Status is an HTTP status from 400 to 599; any other value becomes 409. An error of another type
// reaches the caller with status 409 and the code "refused". Use status 404 when something does
// not exist: the command line then exits with 4 instead of 1.
//
// Put advice for the caller in Next. To add a detail, wrap the error:
// fmt.Errorf("%w: %s", ErrNoKey, name). Prefer your own codes to the built-in ones that the command
// explain lists, such as "no_such_job" to "not_found".
type Error = client.Error

// Errors that any call can return, in addition to the application's own. Test for them with
// errors.Is.
//
// A write that fails with any error but ErrUnknown has changed nothing. The exceptions have the
// outcome "applied": with the code "bad_result", the result does not fit the caller's type, and
// with "results_withheld", the results of [Log.ProposeBatch] are too large.
var (
	// ErrNotReady means that a blocking call timed out before its operation was ready. Nothing was
	// changed. See [WriteWhen].
	ErrNotReady = client.ErrNotReady

	// ErrRefused matches every error that an operation itself returned. A retry of the same
	// request returns the same error. The node undoes nothing: see [Write].
	ErrRefused = client.ErrRefused

	// ErrNotApplied means that the call had no effect, and never will. It is safe to retry, but if
	// the error also matches ErrRefused, the retry returns the same error.
	ErrNotApplied = client.ErrNotApplied

	// ErrUnknown means that the outcome is unknown: the write may have been applied, or may be
	// applied later. Retry it with Error.RequestID as its idempotency key, and it is applied once.
	ErrUnknown = client.ErrUnknown

	// ErrNoLeader means that no majority of the nodes is reachable. Nothing was changed.
	ErrNoLeader = client.ErrNoLeader

	// ErrNeedsUpgrade means that a node runs an older release, which lacks the operation or a field
	// of its input. Nothing was changed.
	ErrNeedsUpgrade = client.ErrNeedsUpgrade

	// ErrPanicked means that the operation panicked. Nothing was changed. The rollback copies the
	// state, so it takes longer for a large state. It copies a [Map] only if its values and the rest
	// of the state contain the same type of pointer or Go map, and so could share data.
	ErrPanicked = client.ErrPanicked

	// ErrClosed means that the node was closed, or has stopped by itself; [Node.Wait] returns the
	// reason. A write that was in flight may also match ErrUnknown.
	ErrClosed = client.ErrClosed
)

// ErrRemoved matches the error of [Node.Wait] after the node was removed from its cluster. Its data
// directory cannot join again; a node with an empty directory and [Options.Join] can.
var ErrRemoved = node.ErrRemoved

// newRefusal converts an operation's error to the form in which replies store it, or returns nil if
// there is no error. Stored replies are hashed, so the conversion must not change.
func newRefusal(err error) *operation.Refusal {
	if e, ok := err.(*Error); err == nil || ok && e == nil { // a nil *Error is no error either
		return nil
	}
	var e *Error
	if !errors.As(err, &e) {
		return application.WithDefaults(operation.Refusal{Own: true, Detail: err.Error()})
	}
	detail := e.Detail
	if error(e) != err && detail == "" { // the message of the wrapping error becomes the detail
		detail = strings.ReplaceAll(err.Error(), e.Error(), cmp.Or(e.Title, e.Code)) + "."
	}
	return application.WithDefaults(operation.Refusal{
		Own: true, Status: e.Status, Code: e.Code, Title: e.Title, Detail: detail, Next: e.Next,
	})
}

// withAdvice returns an error whose text includes the advice that the command line would print
// below it.
func withAdvice(err error) error {
	if f, ok := errors.AsType[*failure.Error](err); ok && f.Next != "" {
		text := f.Text + ". " + strings.Join(strings.Fields(f.Next), " ")
		return &failure.Error{Status: f.Status, Text: text, Cause: f.Cause}
	}
	return err
}
