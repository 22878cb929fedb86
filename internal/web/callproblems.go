package web

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/operation"
)

// The errors of operations of applications. Each application has more of its own, which only its
// program knows.

const fateRefused = "Nothing was changed, and the answer is final: a repeat with the same key " +
	"gets it, too."

var callExplanations = []Explanation{{
	"refused", []int{http.StatusConflict}, "The application refused",
	[]string{notApplied},
	"The operation has returned an error without a code, which is in the detail.",
	fateRefused, "Mend the request, or see whether it is still wanted.",
}, {
	"panicked", []int{http.StatusInternalServerError}, "The operation panicked",
	[]string{notApplied},
	"There is a mistake in the application: the operation panicked, or JSON cannot say its result. " +
		"The log of each node says where.",
	fateRefused, "Mend the operation, or a result of it that JSON cannot say, and give the nodes " +
		"the new release.",
}, {
	"needs_upgrade", []int{http.StatusServiceUnavailable}, "Not all nodes have this operation yet",
	[]string{notApplied},
	"A member runs an older release, which does not know the operation or a field of its input. All " +
		"members execute the same log, so it holds only what each of them knows.",
	fateNothing, "Bring all nodes to one release, and repeat it.",
}, {
	"not_ready", []int{http.StatusConflict}, "There was nothing for it in time",
	[]string{notApplied},
	"An operation of an application waits until there is something for it, such as a job in a " +
		"queue. There was nothing until its timeout.",
	fateNothing,
	"Repeat it to wait on, or give it a longer timeout: the deadline of its context in Go, " +
		"`--timeout` on the command line, `Drystone-Timeout` over HTTP.",
}}

// explainOwn says what is true of any code that an application has made up.
func explainOwn(code string) Explanation {
	return Explanation{
		code, nil, "An error of this application's own", []string{notApplied},
		"An operation has returned an error with this code, and chose the status. The title and the " +
			"detail of the error say why. If no operation has this code, it is misspelled: `drystone " +
			"explain` lists those that every application has.",
		fateRefused, "Mend the request, or see whether it is still wanted.",
	}
}

// problem is the error as callers get it. A write is in the log by then, and still not applied:
// people take that for done.
func refusalProblem(r *operation.Refusal, read bool) problem {
	next := cmp.Or(r.Next, explainOwn("").Next)
	for _, e := range callExplanations {
		if e.Code == r.Code && !r.Own {
			next = cmp.Or(r.Next, e.Next)
		}
	}
	p := problem{
		code: api.Code(r.Code), status: r.Status, title: r.Title, detail: r.Detail, outcome: notApplied,
		retrySafe: true, next: "Nothing was changed. " + next, refused: r.Own,
	}
	if r.Own && read { // of which nobody expects a change
		p.next = next
	}
	if p.detail == "" {
		p.detail = p.title + "."
	}
	return p
}

// failTimeoutParameter names the header to a caller who has guessed at a parameter. It returns
// false if there is no such guess.
func (x *Exchange) failTimeoutParameter(c *call) bool {
	for _, guess := range []string{"timeout", "wait", "wait_ms"} {
		if x.r.URL.RawQuery == "" || !x.r.URL.Query().Has(guess) {
			continue
		}
		if _, isField := c.fieldLike(guess); !isField {
			p := newProblem(codeBadParameter, "This route has no parameter "+quoted(guess)+".")
			p.next = "A header says how long to wait, as in `Drystone-Timeout: 30s`."
			x.fail(p)
			return true
		}
	}
	return false
}

// inputInBody refuses parameters for a write. It has failed the exchange when it returns false.
func (x *Exchange) inputInBody(c *call) bool {
	if x.r.URL.RawQuery == "" {
		return true
	}
	p := newProblem(codeBadParameter, "The operation "+c.Name+" changes the state. It takes its "+
		"input in the body, and no parameters.")
	if x.r.URL.Query().Has("consistency") {
		p.detail = "The operation " + c.Name + " changes the state, and was called as a read."
		p.next = "Call it as a write: by POST without parameters, or with Write in Go."
	} else if in := jsonvalue.InfoOf(c.Input); in.Kind != "null" {
		p.next = "Send an input as in " + string(in.Example()) + "."
	}
	x.fail(p)
	return false
}

// failInput says that a call has no input, or a wrong one, and what it takes. asked: it was after
// the ?.
func (x *Exchange) failInput(c *call, err error, asked bool) {
	p := newProblem(codeBadJSON, strings.ToUpper(err.Error()[:1])+err.Error()[1:]+".")
	in := jsonvalue.InfoOf(c.Input)
	switch {
	case in.Kind == "null":
		p.next = "Leave the input out."
	case asked:
		p = newProblem(codeBadParameter, p.detail)
	case x.r.Method != http.MethodPost:
		p.detail = strings.Replace(p.detail, "The body is empty", "There is no input", 1)
		p.next = "Give it as a parameter, as in " + x.mount() + x.path + "?" + c.exampleQuery() + "."
	default:
		p.next = "Send an input as in " + string(in.Example()) + "."
	}
	x.fail(p)
}
