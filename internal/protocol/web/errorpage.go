package web

import (
	"net/http"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
)

// Each node serves the documentation of its error codes. The "type" field of an error response is
// the path /errors/{code}, which explains that code.

var markdownType = []string{"text/markdown; charset=utf-8"}

func (a *API) addErrors() {
	app := a.gateway.Application()
	a.Handle("GET /errors", public, func(x *Exchange) {
		x.Send(http.StatusOK, markdownType, []byte(ErrorsPage(app)))
	})
	a.Handle("GET /errors/{code}", public, func(x *Exchange) {
		code, ok := x.Name(0)
		if !ok {
			return
		}
		row, ok := app.Explain(strings.ReplaceAll(words.Keyword(code), "-", "_"))
		if !ok {
			x.Failf(gateway.CodeNotFound, "There is no error code %s; /errors lists all codes.",
				words.Quote(code))
			return
		}
		x.Send(http.StatusOK, markdownType, []byte(row.Markdown()))
	})
}

const errorsIntro = `# Errors

Every HTTP error is an RFC 9457 problem, ` + "`application/problem+json`" + `. Its type is the path at
which the node explains it. If your server mounts the node under a prefix, the path includes it.
Besides type, title, status and detail, it has these fields:

* **code**: one of the codes on this page, the same in every protocol. ` + "`drystone explain CODE`" + `
  and ` + "`GET /errors/CODE`" + ` print its section.
* **outcome**: whether the request took effect. *not_applied*: this attempt had no effect, and never
  will. *applied*: it was executed from the log and its result is final, for example that the key
  does not exist. *unknown*: it may have taken effect, or may do so later.
* **request_id**: the request's ID for /v1/requests/{id}, also in the header Drystone-Request-Id. It
  is the Idempotency-Key (in quotes if it looks like another kind of ID), the session and sequence
  number, or an ID that the node has assigned.
* **retry_safe**: true if retrying the same request cannot apply it twice. The advice in
  **next** says whether a retry can succeed.
* **next**: what to do.
* **refused**: true if a service's own code returned the error. It may have any code and status.

Responses with status 429, 503 or 504 have a Retry-After header. Codes without a status come from
the command line and the Go client, when no node has responded.

Unless its section says otherwise, an error has changed nothing, and its outcome is not_applied.
With the outcome applied, a retry with the same Idempotency-Key gets the same error.
`

// ErrorsPage returns the text of docs/reference/errors.md: an introduction and a section for each
// code.
func ErrorsPage(app *gateway.Application) string {
	var b strings.Builder
	b.WriteString(errorsIntro + app.ErrorsNote)
	for _, e := range app.ErrorTable() {
		b.WriteString("\n" + e.Brief())
	}
	return b.String()
}
