package gateway

import (
	"cmp"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// Outcome states whether a request took effect. Clients see these strings in replies.
type Outcome string

// The three outcomes.
const (
	NotApplied Outcome = "not_applied" // this attempt had no effect, and never will
	Applied    Outcome = "applied"     // it was executed from the log, and its result is final
	Unknown    Outcome = "unknown"     // it may have taken effect, or may do so later
)

// Error describes a failed request, in a form that every protocol can encode. The HTTP server sends
// it as RFC 9457 problem details.
type Error struct {
	Code      api.Code
	Status    int    // HTTP status
	Title     string // the kind of error, in a few words
	Detail    string // the cause of this particular failure
	Outcome   Outcome
	RetrySafe bool   // retrying the same request cannot apply it twice
	Next      string // what the caller should do
	Refused   bool   // the error comes from a service's own code, so its text must not be altered
	Step      int    // 1-based index of the transaction step that failed, or 0

	Acknowledged bool // the request names a lease that an ack has already ended
	// AtWaitLimit is true if the node refused to let the request block, because too many requests are
	// blocked already, or because its connections hold too much memory.
	AtWaitLimit bool
}

func (e *Error) Error() string { return e.Detail }

// NewError returns an error for a code in the built-in error table. If detail is empty, the table's
// general cause is used.
func NewError(code api.Code, detail string) *Error { return builtinErrors.Error(code, detail) }

// Errorf is like NewError, with a formatted detail.
func Errorf(code api.Code, format string, args ...any) *Error {
	return NewError(code, fmt.Sprintf(format, args...))
}

// Advise sets e.Next, replacing the error table's general advice, and returns e.
func (e *Error) Advise(next string) *Error {
	e.Next = next
	return e
}

// refusalError converts an error from a service's state machine to an Error. A write that the
// service refused is in the log, but its outcome is reported as not_applied, because callers would
// take "applied" to mean success.
func refusalError(r *operation.Refusal) *Error {
	next := cmp.Or(r.Next, serviceError("").Next)
	if row := serviceErrors.find(api.Code(r.Code)); row != nil && !r.Own {
		next = cmp.Or(r.Next, row.Next)
	}
	outcome := NotApplied
	switch {
	case r.Own: // only the service's own code knows whether it has changed something
	case api.Code(r.Code) == codeChangedAndRefused:
		outcome = Applied
	default:
		next = "Nothing was changed. " + next
	}
	return &Error{
		Code: api.Code(r.Code), Status: r.Status, Title: r.Title, Detail: cmp.Or(r.Detail, r.Title+"."),
		Outcome: outcome, RetrySafe: outcome == NotApplied, Next: next, Refused: r.Own,
	}
}
