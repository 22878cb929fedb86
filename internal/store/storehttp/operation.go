package storehttp

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/storeapi"
	"github.com/drystone-store/drystone/internal/web"
	"github.com/drystone-store/drystone/internal/web/webjson"
)

// request is an HTTP request for an operation of the store. As with web.Exchange, a method that
// returns false has already sent the error response.
type request struct {
	*web.Exchange
	operation *store.Operation
	argument  operation.Argument
	fields    []operation.Field // pointers to the fields of argument
	name      string            // object name from the path; "" if the route has none
	wantsRaw  bool              // the response is the bare value, not JSON
	waitMs    uint64
}

// serve reads an operation's argument from the path, the query string, the headers and the body,
// runs it, and sends its reply.
func serve(x *web.Exchange, o *store.Operation) {
	argument := o.New()
	q := &request{Exchange: x, operation: o, argument: argument, fields: argument.Fields()}
	q.wantsRaw = o.RawIfAsked && acceptsRaw(x)
	if !q.readPath() {
		return
	}
	x.Publish(q.name)
	if !q.readArgument() || !x.Do(o.Encode(nil, argument)) {
		return
	}
	reply, e := storeapi.Reply(&x.Call)
	// The header Drystone-Op holds the op (cluster-wide write number) of the last write that the
	// result reflects. A client can start a watch there without missing a change. A transaction gets
	// the header too, because it may read keys.
	if op := x.Call.Result.Op; op > 0 && (o.Read || e == nil && isTransaction(o)) {
		x.Header()["Drystone-Op"] = []string{strconv.FormatUint(op, 10)}
	}
	if x.Check(e) {
		q.sendReply(&reply)
	}
}

// readPath reads the name in the path, if the route has one.
func (q *request) readPath() (ok bool) {
	for _, f := range q.fields {
		if f.In == operation.Path {
			q.name, ok = q.Name(0)
			*f.Value.(*string) = q.name
			return ok && q.Check(q.Call.AuthorizeName(q.name))
		}
	}
	return true
}

// readArgument reads the operation's argument from the query string, headers and body. readPath has
// already read the name.
func (q *request) readArgument() bool {
	var parameters []string
	for _, f := range q.fields {
		if f.In == operation.Query {
			parameters = append(parameters, f.Name)
		}
	}
	if q.operation.Read {
		p, ok := q.ReadParameters(parameters...)
		return ok && readQuery(&p, q.fields)
	}
	if !q.BeginWrite() {
		return false
	}
	p, ok := q.Parameters(parameters...)
	return ok && readQuery(&p, q.fields) && q.readPrecondition() && q.readBody()
}

func (q *request) sendReply(r *store.Reply) {
	o := q.operation
	if !o.Read { // only reads report a term, but a blocking write may have ended with a read
		delete(q.Header(), "Drystone-Term")
	}
	if o.AlwaysRaw && q.Request().Header["If-Match"] != nil && !q.matches("If-Match", r.Revision) {
		q.Fail(storeapi.RevisionMismatch(q.name))
		return
	}
	if r.Revision > 0 {
		q.Header()["ETag"] = []string{`"` + formatRevision(r.Revision) + `"`}
	}
	status := http.StatusOK
	switch {
	case q.wantsRaw && len(r.Values) == 0:
		sendEmpty(q.Exchange)
		return
	case o.AlwaysRaw && q.matches("If-None-Match", r.Revision):
		q.SendStatus(http.StatusNotModified)
		return
	case q.wantsRaw, o.AlwaysRaw:
		q.Send(status, web.BytesType, r.Values[0])
		return
	case o.Doc201 != "" && r.Created:
		status = http.StatusCreated
	}
	body := response{name: q.name, reply: r}
	if !o.Read {
		body.index = q.Call.Result.Index
	}
	if txn, ok := q.argument.(*store.Txn); ok {
		body.steps = txn.Steps(r.Txn.Held)
	}
	q.SendRendered(status, web.JSONType, func(dst []byte, out *webjson.Pieces) []byte {
		body.out = out
		return append(appendReply(dst, o.Reply, body), '\n')
	})
}

// sendEmpty reports an empty stack to a client that expects a bare value.
func sendEmpty(x *web.Exchange) {
	x.Header()["Drystone-Empty"] = []string{"true"}
	x.SendStatus(http.StatusNoContent)
}

var varyAccept = []string{"Accept"}

// acceptsRaw reports whether the Accept header prefers raw bytes to JSON. It also sets Vary:
// Accept, because the response's format depends on that header.
func acceptsRaw(x *web.Exchange) bool {
	x.Header()["Vary"] = varyAccept
	raw, asJSON := 0.0, 0.0
	for _, line := range x.Request().Header["Accept"] {
		for item := range strings.SplitSeq(line, ",") {
			media, params, _ := strings.Cut(item, ";")
			switch media = strings.TrimSpace(media); {
			case strings.EqualFold(media, web.BytesType[0]):
				raw = max(raw, quality(params))
			case strings.EqualFold(media, web.JSONType[0]):
				asJSON = max(asJSON, quality(params))
			}
		}
	}
	return raw > asJSON
}

// quality returns the q parameter of an item in an Accept header, which defaults to 1.
func quality(params string) float64 {
	for param := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(param), "=")
		if q, err := strconv.ParseFloat(value, 64); strings.EqualFold(name, "q") && err == nil {
			return q
		}
	}
	return 1
}
