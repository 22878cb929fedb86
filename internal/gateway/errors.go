package gateway

import (
	"cmp"
	"fmt"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
)

// Outcome states whether a request took effect. The values appear in replies as they are.
type Outcome string

// The three outcomes.
const (
	NotApplied Outcome = "not_applied" // this attempt had no effect, and never will
	Applied    Outcome = "applied"     // it was executed from the log, and its result is final
	Unknown    Outcome = "unknown"     // it may have taken effect, or may do so later
)

// Error is a failed request, in a form that every protocol can encode. HTTP makes an RFC 9457
// problem of it.
type Error struct {
	Code      api.Code
	Status    int    // HTTP status
	Title     string // the kind of error, in a few words
	Detail    string // the cause in this case
	Outcome   Outcome
	RetrySafe bool   // retrying the same request cannot apply it twice
	Next      string // what the caller should do
	Refused   bool   // a service's own code returned it; its text must not be altered
	Step      int    // the failed step of a transaction, from 1; 0: not about one step
}

func (e *Error) Error() string { return e.Detail }

// NewError returns the error with a code of the built-in table. An empty detail is replaced by the
// general cause from the table.
func NewError(code api.Code, detail string) *Error { return builtinErrors.Error(code, detail) }

// Errorf is like NewError, with a formatted detail.
func Errorf(code api.Code, format string, args ...any) *Error {
	return NewError(code, fmt.Sprintf(format, args...))
}

// Advise replaces the general advice from the table, and returns e.
func (e *Error) Advise(next string) *Error {
	e.Next = next
	return e
}

// refusalError converts the refusal of a service's state machine. A refused write is in the log,
// but its outcome is not_applied, because callers take "applied" for success.
func refusalError(r *operation.Refusal, read bool) *Error {
	next := cmp.Or(r.Next, serviceError("").Next)
	if row := serviceErrors.find(api.Code(r.Code)); row != nil && !r.Own {
		next = cmp.Or(r.Next, row.Next)
	}
	if !r.Own || !read { // nobody expects a read to change anything
		next = "Nothing was changed. " + next
	}
	return &Error{
		Code: api.Code(r.Code), Status: r.Status, Title: r.Title, Detail: cmp.Or(r.Detail, r.Title+"."),
		Outcome: NotApplied, RetrySafe: true, Next: next, Refused: r.Own,
	}
}
