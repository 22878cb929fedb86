package web

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// serviceRoute serves an operation of a service at /v1/NAME. It takes and returns JSON, whatever
// the Content-Type.
type serviceRoute struct {
	*operation.Description
	input jsonvalue.TypeInfo
	query map[string]jsonvalue.TypeInfo // input fields that may be query parameters
}

// addService adds the routes of the application's operations, if it is a service.
func (a *API) addService() {
	app := a.gateway.Application()
	a.formatStored = func(r api.Result) (webjson.Renderer, *gateway.Error, bool) {
		result, refused, ok := app.FormatStored(r)
		return webjson.Literal(result), refused, ok
	}
	if app.Name != "" {
		a.Describe(func() []byte { return fmt.Appendf(nil, `{"info": {"title": %q}}`, app.Name) })
	}
	for _, op := range slices.Concat(app.Operations, app.Settings) {
		a.addOperation(op)
	}
}

func (a *API) addOperation(op *operation.Description) {
	path := "/v1/" + op.Name
	taken, _ := a.routes.find(path, nil)
	assert(taken == nil && op.Name != "faults", // "faults" is reserved even if /v1/faults is off
		"drystone: the operation "+op.Name+" needs another name: there is a route "+path)
	s := &serviceRoute{Description: op, input: jsonvalue.InfoOf(op.Input), query: queryFields(op)}
	a.Handle("POST "+path, op, s.serve).Hot = true
	if op.Read {
		a.Handle("GET "+path, op, s.serve)
	}
	a.describeOperation(*op, s.query)
}

func (s *serviceRoute) serve(x *Exchange) {
	x.Publish("")
	if !x.Check(x.Call.AuthorizeName(s.Name)) {
		return
	}
	var fromQuery []byte
	var ok bool
	if s.Read {
		fromQuery, ok = s.readQuery(x)
	} else {
		ok = s.refuseTimeoutParameter(x) && x.BeginWrite() && s.refuseParameters(x)
	}
	if !ok {
		return
	}
	body, ok := x.ReadBody(gateway.JSON)
	switch {
	case !ok:
	case fromQuery != nil && len(body) > 0:
		x.Failf(gateway.CodeBadRequest,
			"The request has an input both in the body and in the query string.")
	case x.Check(s.adjustAdvice(x, x.Call.SetInput(append(body, fromQuery...)), fromQuery != nil)) &&
		x.Do(x.Call.Encoded):
		x.SendRendered(http.StatusOK, JSONType, webjson.Literal(x.Call.Result.JSON, []byte("\n")))
	}
}

// adjustAdvice adapts an invalid-input error to a request without a body. The error's text assumes
// a JSON body, which is misleading for a GET or for input from the query string. Other errors are
// returned unchanged.
func (s *serviceRoute) adjustAdvice(x *Exchange, e *gateway.Error, inQuery bool) *gateway.Error {
	switch {
	case e == nil || e.Code != gateway.CodeBadJSON || s.input.Kind == "null":
	case inQuery:
		return gateway.NewError(gateway.CodeBadParameter, e.Detail)
	case x.r.Method != http.MethodPost:
		e.Detail = strings.Replace(e.Detail, "The body is empty", "The input is missing", 1)
		e.Next = "Send it in the query string, such as " + x.basePath() + x.path + "?" +
			s.exampleQuery() + "."
	}
	return e
}

// refuseTimeoutParameter refuses ?timeout, ?wait and ?wait_ms, unless they are fields of the input.
// The error directs the client to the Drystone-Timeout header.
func (s *serviceRoute) refuseTimeoutParameter(x *Exchange) bool {
	if x.r.URL.RawQuery == "" {
		return true
	}
	for _, guess := range []string{"timeout", "wait", "wait_ms"} {
		if _, isField := s.findField(guess); !isField && x.r.URL.Query().Has(guess) {
			e := gateway.Errorf(gateway.CodeBadParameter, "Unknown parameter %s.", words.Quote(guess))
			return x.Fail(e.Advise("Set the timeout with a header, such as `Drystone-Timeout: 30s`."))
		}
	}
	return true
}

// refuseParameters refuses any query string on a write.
func (s *serviceRoute) refuseParameters(x *Exchange) bool {
	if x.r.URL.RawQuery == "" {
		return true
	}
	e := gateway.Errorf(gateway.CodeBadParameter, "The operation %s is a write. It takes its input "+
		"in the body, and no parameters.", s.Name)
	if x.r.URL.Query().Has("consistency") {
		e.Detail = "The operation " + s.Name + " is a write, but was called as a read."
		e.Next = "Send a POST without query parameters, or use Write in the Go client."
	} else if s.input.Kind != "null" {
		e.Next = "Send an input such as " + string(s.input.Example()) + "."
	}
	return x.Fail(e)
}

// operationPaths lists the paths of the service's first 20 operations, for an error message.
func (x *Exchange) operationPaths() string {
	const limit = 20
	var paths []string
	for i, op := range x.api.gateway.Application().Operations {
		if i == limit {
			paths = append(paths, "…")
			break
		}
		paths = append(paths, x.basePath()+"/v1/"+op.Name)
	}
	return strings.Join(paths, ", ")
}
