package web

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// What became of a request, for whoever was not told: by its Idempotency-Key, by its number in a
// session, or by what its node called it.

func (a *API) addRequests() {
	a.Handle(http.MethodGet, "/v1/requests/{name}", lookUpRequest)
	a.Handle(http.MethodPost, "/v1/requests/{name}/fence", fenceRequest)
	a.Handle(http.MethodDelete, "/v1/requests/{name}", freeRequest)
	// In a session Drystone-Request-Id is 31/2: it may stand in the path as it is.
	a.Handle(http.MethodGet, "/v1/requests/{session}/{seq}", lookUpRequest)
	a.Handle(http.MethodPost, "/v1/requests/{session}/{seq}/fence", fenceRequest)
	a.Handle(http.MethodDelete, "/v1/requests/{session}/{seq}", freeRequest)
}

// requestPath is where the exchange's own request can be asked for.
func (x *Exchange) requestPath() string {
	return x.mount() + "/v1/requests/" + operation.Segment(x.ID())
}

// mount is the path at which somebody's own server has mounted the front (http.StripPrefix); "":
// there is none.
func (x *Exchange) mount() string {
	sent, _, _ := strings.Cut(x.r.RequestURI, "?")
	if mount, ok := strings.CutSuffix(sent, x.path); ok && strings.HasPrefix(mount, "/") {
		return mount
	}
	return ""
}

// keyName names a request by its key, in quotes where the bare key would be taken for the name that
// a node, a session or the front gives.
func keyName(key string) string {
	if key[0] == '"' || strings.HasPrefix(key, frontPrefix) || api.ParseRequestID("", key).Key == "" {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(key) + `"`
	}
	return key
}

// requestID reads the {id} of the path, or {session}/{seq}. What looks like the name that a node or
// a session gives is one; a key of that form is told from it by its quotes.
func (x *Exchange) requestID() (api.RequestID, bool) {
	text, err := url.PathUnescape(strings.Join(x.params, "/"))
	if id := api.ParseRequestID("", text); len(x.params) > 1 && id.Session == 0 {
		x.failID("A slash within an Idempotency-Key is %2F in a path. Only the name of a request in a " +
			"session, two numbers as in 31/2, may stand there as it is.")
		return api.RequestID{}, false
	}
	key, ok := parseKey(text)
	switch {
	case err != nil || !ok:
		x.failID(fmt.Sprintf("A request is named by its Idempotency-Key, or by what "+
			"Drystone-Request-Id says of it: 1 to %d visible ASCII characters. This is %s.", maxKeyBytes,
			quoted(text)))
		return api.RequestID{}, false
	case strings.HasPrefix(text, `"`):
		return api.RequestID{Key: key}, true
	case strings.HasPrefix(text, frontPrefix):
		x.failID("That names an answer about a request that the log does not know by a name, as one " +
			"about members: look at what it was to change. An Idempotency-Key of that form goes in quotes.")
		return api.RequestID{}, false
	}
	return api.ParseRequestID("", text), true
}

func nameOf(id api.RequestID) string {
	if id.Key != "" {
		return keyName(id.Key)
	}
	return id.String()
}

func lookUpRequest(x *Exchange) {
	id, ok := x.requestID()
	if !ok {
		return
	}
	_, o, ok := x.ReadParameters()
	if !ok {
		return
	}
	o.Kind = api.RequestQuery
	res, ok := x.Query(api.EncodeRequestID(nil, id), o)
	if !ok {
		return
	}
	fate, err := api.DecodeFate(res.Reply)
	assert(err == nil, "web: a fate cannot be decoded")
	x.sendFate(id, fate)
}

// requestToSettle is the request of the path, for one that changes what is known of it.
func (x *Exchange) requestToSettle() (api.RequestID, bool) {
	id, ok := x.requestID()
	if !ok || !x.outsideSessions() {
		return id, false
	}
	if id.Key != "" && id.Key == x.key {
		x.Fail(codeBadRequest, "The request has the very Idempotency-Key that it is to settle: give it "+
			"another, or none, for it may be repeated anyway.")
		return id, false
	}
	return id, true
}

func fenceRequest(x *Exchange) {
	id, ok := x.requestToSettle()
	if !ok {
		return
	}
	x.idempotent = true
	x.about = fmt.Sprintf("There is no session %d: nothing can be executed in it.", id.Session)
	res, ok := x.do(api.FenceRequest, api.EncodeRequestID(nil, id))
	if !ok {
		return
	}
	fate, err := api.DecodeFate(res.Reply)
	assert(err == nil, "web: a fate cannot be decoded")
	if fate.State == api.FateApplied && !x.addResult(id, &fate, res.Index) {
		x.Send(http.StatusOK, jsonType, []byte("{\"outcome\":\"applied\"}\n"))
		return
	}
	x.sendFate(id, fate)
}

// addResult adds what a request was answered to its fate as a fence has it, at an index: that is
// without, for it may be large. What this node has applied tells; false if it was freed meanwhile,
// or the byte budget has no room for it.
func (x *Exchange) addResult(id api.RequestID, fate *api.Fate, index uint64) bool {
	known := x.queryWithinBudget(api.EncodeRequestID(nil, id), api.ReadOptions{
		Kind: api.RequestQuery, Consistency: api.Stale, MinIndex: index,
	})
	now, err := api.DecodeFate(known.Reply)
	if known.Code != "" || err != nil || now.Result.Op != fate.Result.Op {
		return false
	}
	*fate = now
	return true
}

func freeRequest(x *Exchange) {
	id, ok := x.requestToSettle()
	if !ok {
		return
	}
	if id.Session != 0 {
		x.Fail(codeBadRequest, "The replies of a session are freed by Drystone-Ack, or by closing it.")
		return
	}
	x.idempotent = true
	res, ok := x.do(api.FreeRequest, api.EncodeRequestID(nil, id))
	if !ok {
		return
	}
	fate, err := api.DecodeFate(res.Reply)
	assert(err == nil, "web: a fate cannot be decoded")
	freed := fate.State == api.FateApplied || fate.State == api.FateRefused
	x.Send(http.StatusOK, jsonType, fmt.Appendf(nil, "{\"freed\":%t}\n", freed))
}

// sendFate says what became of a request. One that was refused in the log, or by an application,
// can never apply, as if it had been fenced: its result says why.
func (x *Exchange) sendFate(id api.RequestID, fate api.Fate) {
	outcome, result := fate.State.String(), renderer(nil)
	switch fate.State {
	case api.FateApplied:
		var done bool
		if result, done = x.renderResult(id, fate.Result); !done {
			outcome = api.FateFenced.String()
		}
	case api.FateRefused:
		p := newProblem(fate.Result.Code, "")
		p.mount, p.requestID = x.mount(), nameOf(id)
		outcome, result = api.FateFenced.String(), literal(trimLine(p.appendJSON(nil)))
	}
	x.sendRendered(http.StatusOK, jsonType, func(dst []byte, out *pieces) []byte {
		if dst = append(dst, `{"outcome":"`+outcome+`"`...); result != nil {
			dst = result(append(dst, `,"result":`...), out)
		}
		return append(dst, "}\n"...)
	})
}

// Told puts the reply of the application's machine to a write into JSON, or into the problem that
// the caller was told. The log keeps that reply, and not the question: what the body had of that is
// missing. ok is false for what is no such reply.
type Told func(res api.Result) (body renderer, refused *problem, ok bool)

// Tell sets how the replies of the application read for whoever asks later what became of a
// request.
func (a *API) Tell(t Told) { a.told = t }

// renderResult renders the reply that a request got. done is false if the application refused it.
func (x *Exchange) renderResult(id api.RequestID, res api.Result) (result renderer, done bool) {
	if x.api.told != nil {
		body, refused, ok := x.api.told(res)
		if ok && refused != nil {
			refused.mount, refused.requestID = x.mount(), nameOf(id)
			return literal(trimLine(refused.appendJSON(nil))), refused.outcome == applied
		}
		if ok {
			return body, true
		}
	}
	return literal(appendManaged(nil, res)), true
}

// appendManaged appends the result of a request about sessions, requests or settings: their replies
// are none of the machine's.
func appendManaged(dst []byte, res api.Result) []byte {
	if in, err := api.DecodeSettings(res.Reply); err == nil {
		return appendSettings(dst, in.Settings)
	}
	if info, err := statemachine.DecodeSessionInfo(res.Reply); err == nil {
		return appendSession(dst, info)
	}
	if fate, err := api.DecodeFate(res.Reply); err == nil {
		return append(append(append(dst, `{"outcome":"`...), fate.State.String()...), `"}`...)
	}
	return append(appendNumber(dst, `{"index":`, res.Index), '}')
}

// trimLine takes the end of the line off: what is within a line has none.
func trimLine(text []byte) []byte { return text[:len(text)-1] }
