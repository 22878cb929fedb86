// Package warning declares a node's problems that need an operator's attention but stop nothing,
// such as a certificate that expires soon. Each has a Kind, is shown in the node's status and as
// the gauge drystone_warning{kind} for as long as it lasts, and is logged once.
//
// To add a warning:
//
//  1. Declare its kind in kinds.go.
//  2. Raise it. If it follows from the node's state, call Status.Warn of package api where the
//     status is computed. Otherwise call Board.Set and Board.Clear. Do not log it: the Board does.
//  3. Cause it in a test of any package, and call warningtest.Expect there.
//  4. Run `go test ./internal/base/warning -update`, which rewrites the table in the manual.
package warning

import "slices"

// Kind names a kind of warning. It is a label value of the metric drystone_warning, so a name must
// not change once it has been released.
type Kind string

// Warning is one current problem.
type Warning struct {
	Kind    Kind   `json:"kind"`
	Message string `json:"message"` // the cause, and what to do
}

// Declaration describes a kind of warning.
type Declaration struct {
	Kind Kind
	// Urgent is set if a rolling restart must not continue, mostly because a restarted node could not
	// come back. Such a warning fails `status --check`.
	Urgent  bool
	Meaning string // Markdown for the table in docs/reference/monitoring.md
}

const advisory, urgent = false, true

var declarations []Declaration

func declare(kind Kind, isUrgent bool, meaning string) Kind {
	declarations = append(declarations, Declaration{kind, isUrgent, meaning})
	return kind
}

// Declarations returns every kind of warning, in the order of kinds.go.
func Declarations() []Declaration { return slices.Clone(declarations) }

// Urgent reports whether a warning of this kind fails `status --check`.
func (k Kind) Urgent() bool {
	return slices.ContainsFunc(declarations, func(d Declaration) bool {
		return d.Kind == k && d.Urgent
	})
}
