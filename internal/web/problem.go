package web

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/words"
)

// problem is an error on its way to a client: RFC 9457, with what a program needs to decide
// whether to repeat the request. All fields go into the body, in this order.
type problem struct {
	mount     string // see Exchange.mount
	code      api.Code
	status    int
	title     string
	detail    string
	outcome   string
	requestID string
	retrySafe bool // a repeat cannot double any effect
	next      string
	refused   bool // by an operation of the application, for a reason of its own
	step      int  // of a transaction, from 1; 0: it is about all of it
}

// newProblem returns an error that every front has.
func newProblem(code api.Code, detail string) problem { return byCode.problem(code, detail) }

// problem fills in what the table says: the first status and outcome of its row.
func (all explained) problem(code api.Code, detail string) problem {
	row := all[code]
	if row == nil || len(row.Statuses) == 0 {
		// A code that a machine or a later version made up: say it as it is.
		row = &Explanation{
			Statuses: []int{http.StatusInternalServerError}, Title: "Refused",
			Outcomes: []string{notApplied}, Cause: "The server refused the request.",
			Next: "Look into the server's log.",
		}
	}
	if detail == "" {
		detail = row.Cause
	}
	p := problem{
		code: code, status: row.Statuses[0], title: row.Title, detail: detail,
		outcome: row.Outcomes[0], next: row.Next,
	}
	p.retrySafe = p.outcome != unknown
	return p
}

// appendJSON renders the body. Equal problems give equal bytes.
func (p problem) appendJSON(dst []byte) []byte {
	dst = append(dst, `{"type":`...)
	// A peer of a later version may say any code.
	dst = appendString(dst, p.mount+"/errors/"+url.PathEscape(string(p.code)))
	dst = append(dst, `,"title":`...)
	dst = appendString(dst, p.title)
	dst = append(dst, `,"status":`...)
	dst = strconv.AppendInt(dst, int64(p.status), 10)
	dst = append(dst, `,"detail":`...)
	dst = appendString(dst, p.detail)
	dst = append(dst, `,"code":`...)
	dst = appendString(dst, string(p.code))
	dst = append(dst, `,"outcome":`...)
	dst = appendString(dst, p.outcome)
	dst = append(dst, `,"request_id":`...)
	dst = appendString(dst, p.requestID)
	dst = append(dst, `,"retry_safe":`...)
	dst = strconv.AppendBool(dst, p.retrySafe)
	dst = append(dst, `,"next":`...)
	dst = appendString(dst, p.next)
	if p.refused {
		dst = append(dst, `,"refused":true`...)
	}
	if p.step > 0 {
		dst = strconv.AppendInt(append(dst, `,"step":`...), int64(p.step), 10)
	}
	return append(dst, "}\n"...)
}

// appendLine renders the problem for the seed's calls: one line of text.
func (p problem) appendLine(dst []byte) []byte {
	dst = append(dst, strings.ReplaceAll(string(p.code)+": "+p.detail, "\n", " ")...)
	if p.outcome == unknown {
		dst = append(dst, " (outcome unknown, request "...)
		dst = append(dst, p.requestID...)
		dst = append(dst, ')')
	}
	return append(dst, '\n')
}

// Fail ends the exchange with an error of the table. detail says the cause in words a user can
// act on; "" takes the table's.
func (x *Exchange) Fail(code api.Code, detail string) { x.fail(newProblem(code, detail)) }

func (x *Exchange) fail(p problem) {
	p.mount, p.requestID, p.step = x.mount(), x.ID(), x.step
	if !p.refused {
		p.detail, p.next = x.api.named(p.detail), x.api.named(p.next)
	}
	x.told.Outcome, x.told.Code = p.outcome, string(p.code)
	h := x.w.Header()
	h["Drystone-Request-Id"] = []string{p.requestID}
	x.dateProblem(p.status)
	switch p.status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		h["Retry-After"] = retryAfter // seconds; whole ones are all there is
	}
	if x.plain {
		x.Send(p.status, textType, p.appendLine(nil))
		return
	}
	x.Send(p.status, problemType, p.appendJSON(nil))
}

// Program sets the name that commands have in advice, in place of drystone.
func (a *API) Program(name string) { a.program = name }

func (a *API) named(text string) string {
	if a.program == "" {
		return text
	}
	return words.OfProgram(a.program, text)
}

// dateProblem says which index the problem reflects. One that was not decided in the log, nor by a
// read, is as of the node that gives it; who is not let in learns nothing of that.
func (x *Exchange) dateProblem(status int) {
	h := x.w.Header()
	if h["Drystone-Index"] != nil || status == http.StatusForbidden {
		return
	}
	if x.applied == nil {
		x.status()
	}
	if x.applied != nil {
		h["Drystone-Index"] = x.applied
	}
}

// Header values that are always the same, so that a reply need not allocate them.
var (
	jsonType    = []string{"application/json"}
	problemType = []string{"application/problem+json"}
	textType    = []string{"text/plain; charset=utf-8"}
	bytesType   = []string{"application/octet-stream"}
	retryAfter  = []string{"1"}
	noStore     = []string{"no-store"}
	varyAccept  = []string{"Accept"}
	headerTrue  = []string{"true"}
	headerClose = []string{"close"}
)

// Text returns the row as the page of errors has it, in Markdown.
func (e Explanation) Text() string {
	var b strings.Builder
	b.WriteString("## " + e.Code + "\n\n" + e.Title + ". Status " + e.statusText(" or ") +
		", outcome " + strings.Join(e.Outcomes, " or ") + ".\n\n")
	b.WriteString("* **Cause.** " + e.Cause + "\n")
	b.WriteString("* **What became of the request.** " + e.Fate + "\n")
	b.WriteString("* **What to do.** " + e.Next + "\n")
	return b.String()
}

func (e Explanation) statusText(separator string) string {
	switch {
	case len(e.Statuses) == 0 && e.Fate == fateRefused:
		return "as the application chose"
	case len(e.Statuses) == 0:
		return "none"
	}
	var parts []string
	for _, s := range e.Statuses {
		parts = append(parts, strconv.Itoa(s))
	}
	return strings.Join(parts, separator)
}
