// Package failure defines the error that a command reports to its user: a message, advice on what
// to do next, and an exit status.
package failure

import "fmt"

// Exit statuses. New uses StatusFailed, Usage uses StatusUsage, and StatusCorrupt is for damaged
// data.
const (
	StatusFailed  = 1
	StatusUsage   = 2
	StatusCorrupt = 5
)

// Error is an error for the user of the command line.
type Error struct {
	Status int    // exit status
	Text   string // the cause: a sentence without a full stop
	Next   string // what to do next; may be empty
	JSON   string // the error as JSON, which --json prints instead of Text and Next

	// QuotesUser is set if Next quotes the user's own command line, and must be printed unchanged.
	// Otherwise a service built on drystone replaces "drystone" with its own name in suggested
	// commands such as "drystone dev".
	QuotesUser bool

	Cause error // for errors.Is in a program that embeds a node; may be nil
}

// Error returns Text.
func (e *Error) Error() string { return e.Text }

// Unwrap returns Cause.
func (e *Error) Unwrap() error { return e.Cause }

// New returns an error with exit status 1.
func New(format string, args ...any) *Error {
	return &Error{Status: StatusFailed, Text: fmt.Sprintf(format, args...)}
}

// Usage returns an error with exit status 2, for an invalid command line, environment variable or
// configuration file.
func Usage(format string, args ...any) *Error {
	return &Error{Status: StatusUsage, Text: fmt.Sprintf(format, args...)}
}

// WithNext sets the advice on what to do next, and returns e.
func (e *Error) WithNext(format string, args ...any) *Error {
	e.Next = fmt.Sprintf(format, args...)
	return e
}
