package gateway

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Explanation is one row of the error table. It documents an error code, independently of any
// particular request.
type Explanation struct {
	Code     api.Code
	Statuses []int     // HTTP statuses, the usual one first; empty if no node sends the error
	Title    string    // the kind of error, in a few words
	Outcomes []Outcome // the possible outcomes of the request, the usual one first
	Cause    string
	Effect   string // what happened to the request
	Next     string // what the caller should do
}

// Table is a list of error codes and their explanations. Error responses, the output of `drystone
// explain` and docs/reference/errors.md are all generated from it.
type Table []Explanation

// builtinErrors are the errors of every node. An application adds its own (Application.Errors).
var builtinErrors = slices.Concat(requestErrors, clusterErrors, clientErrors, memberErrors,
	sessionErrors, faultErrors, serviceErrors)

func (t Table) find(code api.Code) *Explanation {
	for i := range t {
		if t[i].Code == code {
			return &t[i]
		}
	}
	return nil
}

// Error returns an error for code, with the first status and the first outcome in the code's row.
// If detail is empty, the row's cause is used.
func (t Table) Error(code api.Code, detail string) *Error {
	row := t.find(code)
	// The code may be unknown, because it can come from a node that runs a newer release.
	if row == nil || len(row.Statuses) == 0 {
		row = &Explanation{
			Statuses: []int{500}, Title: "Request refused", Outcomes: notApplied,
			Cause: "The server refused the request.", Next: "Check the server's log.",
		}
	}
	return &Error{
		Code: code, Status: row.Statuses[0], Title: row.Title, Detail: cmp.Or(detail, row.Cause),
		Outcome: row.Outcomes[0], RetrySafe: row.Outcomes[0] != Unknown, Next: row.Next,
	}
}

// Allows reports whether the row for code lists outcome as possible.
func (t Table) Allows(code api.Code, outcome Outcome) bool {
	row := t.find(code)
	return row != nil && slices.Contains(row.Outcomes, outcome)
}

// ErrorTable returns the built-in errors and the application's errors, sorted by HTTP status.
// Errors that the command line and the Go client generate themselves have no status, and come last.
func (a *Application) ErrorTable() Table {
	order := func(e Explanation) int { return slices.Min(append([]int{1000}, e.Statuses...)) }
	all := slices.Concat(builtinErrors, a.Errors)
	slices.SortStableFunc(all, func(a, b Explanation) int { return cmp.Compare(order(a), order(b)) })
	return all
}

var validCode = regexp.MustCompile(`^[\pL\pN_.-]+$`)

// Explain returns the table's row for an error code, or false if there is no such code. A service
// may define any code, so for a service Explain returns a generic row if the code is not in the
// table.
func (a *Application) Explain(code string) (Explanation, bool) {
	row := a.ErrorTable().find(api.Code(code))
	switch {
	case row != nil && a.IsService() && row.Code != codeRefused:
		row.Cause += ` If the error has "refused":true, this section does not apply: an operation of ` +
			"the service uses the same code, and the error's title gives the reason."
		return *row, true
	case row != nil:
		return *row, true
	case a.IsService() && validCode.MatchString(code):
		return serviceError(api.Code(code)), true
	}
	return Explanation{}, false
}

// Markdown returns the row as a section that stands alone, for `drystone explain`.
func (e Explanation) Markdown() string {
	return "## " + string(e.Code) + "\n\n" + e.Title + ". Status " + e.FormatStatuses(" or ") +
		", outcome " + e.FormatOutcomes(" or ") + ".\n\n" +
		"* **Cause.** " + e.Cause + "\n" +
		"* **Effect.** " + e.Effect + "\n" +
		"* **What to do.** " + e.Next + "\n"
}

// Brief returns the row as a section of docs/reference/errors.md. It omits the outcome not_applied
// and the effects NoEffect and FinalResult, because the introduction of that page describes them.
func (e Explanation) Brief() string {
	head := "Status " + e.FormatStatuses(" or ")
	if len(e.Statuses) == 0 {
		head = "No status"
	}
	if !slices.Equal(e.Outcomes, notApplied) {
		head += ", outcome " + e.FormatOutcomes(" or ")
	}
	text := e.Cause
	if e.Effect != NoEffect && e.Effect != FinalResult {
		text += " " + e.Effect
	}
	return "## " + string(e.Code) + "\n\n**" + head + ".** " + text + "\n\n" + e.Next + "\n"
}

// FormatStatuses joins the row's statuses with a separator.
func (e Explanation) FormatStatuses(separator string) string {
	switch {
	case len(e.Statuses) == 0 && e.Effect == finalRefusal:
		return "chosen by the service"
	case len(e.Statuses) == 0:
		return "none"
	}
	var parts []string
	for _, s := range e.Statuses {
		parts = append(parts, strconv.Itoa(s))
	}
	return strings.Join(parts, separator)
}

// FormatOutcomes joins the row's outcomes with a separator.
func (e Explanation) FormatOutcomes(separator string) string {
	var parts []string
	for _, o := range e.Outcomes {
		parts = append(parts, string(o))
	}
	return strings.Join(parts, separator)
}
