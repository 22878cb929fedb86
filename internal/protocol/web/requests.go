package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// The routes under /v1/requests act on an earlier write. They look up its outcome, fence it (ensure
// that it is never applied, unless it already was), or free its stored reply. The write's ID is its
// idempotency key, its session and sequence number, or an ID that a node has assigned.

func (a *API) addRequests() {
	for op, h := range map[*operation.Description]Handler{
		gateway.LookUpRequest: lookUpRequest, gateway.FenceRequest: fenceRequest,
		gateway.FreeRequest: freeRequest,
	} {
		a.Handle(op.Route, op, h)
		// A request in a session has an ID such as 31/2. Accept it without percent-encoding the slash.
		a.Handle(strings.Replace(op.Route, "{name}", "{session}/{seq}", 1), op, h)
	}
}

// requestID parses the request ID in the path. An idempotency key that looks like a session's or a
// node-assigned ID must be in quotes.
func (x *Exchange) requestID() (id api.RequestID, ok bool) {
	text, err := url.PathUnescape(strings.Join(x.params, "/"))
	id = api.ParseRequestID("", text)
	switch key, valid := parseKey(text); {
	case len(x.params) > 1 && id.Session == 0:
		return id, x.failPath("Encode a slash within an Idempotency-Key as %%2F. Only the ID of a " +
			"request in a session, such as 31/2, may have a literal slash.")
	case err != nil || !valid:
		return id, x.failPath("The request ID is %s; it must be an Idempotency-Key or the value of "+
			"Drystone-Request-Id: 1 to %d visible ASCII characters.", words.Quote(text),
			gateway.MaxIdempotencyKeyBytes)
	case strings.HasPrefix(text, `"`):
		return api.RequestID{Key: key}, true
	case gateway.IsLocalID(text):
		return id, x.failPath("This ID belongs to a request that the cluster does not track, such as " +
			"a membership change. To learn its outcome, check the state that it would have changed. " +
			"If you meant an Idempotency-Key with this value, put it in double quotes.")
	}
	return id, true
}

func lookUpRequest(x *Exchange) {
	id, ok := x.requestID()
	if !ok {
		return
	}
	if _, ok := x.ReadParameters(); !ok {
		return
	}
	if status, ok := x.doOnRequest(id); ok {
		x.sendRequestStatus(id, status)
	}
}

// targetRequest validates a request to fence an earlier write or to free its stored reply. It
// returns the ID of that earlier write.
func (x *Exchange) targetRequest() (api.RequestID, bool) {
	id, ok := x.requestID()
	if !ok || !x.beginOutsideSession() {
		return id, false
	}
	if id.Key != "" && id.Key == x.Call.Identity().Key {
		return id, x.Failf(gateway.CodeBadRequest, "The Idempotency-Key equals the request ID in the "+
			"path, so the request would act on itself. Use another key, or none: this route is idempotent.")
	}
	return id, true
}

func fenceRequest(x *Exchange) {
	id, ok := x.targetRequest()
	if !ok {
		return
	}
	status, ok := x.doOnRequest(id)
	if !ok {
		return
	}
	if status.State == api.FateApplied {
		if status, ok = x.Call.StoredReply(x.r.Context(), status, x.Call.Result.Index); !ok {
			x.Send(http.StatusOK, JSONType, []byte("{\"outcome\":\"applied\"}\n"))
			return
		}
	}
	x.sendRequestStatus(id, status)
}

func freeRequest(x *Exchange) {
	switch id, ok := x.targetRequest(); {
	case !ok:
	case id.Session != 0:
		x.Failf(gateway.CodeBadRequest,
			"To free a session's stored replies, send Drystone-Ack or close the session.")
	default:
		if status, ok := x.doOnRequest(id); ok {
			freed := status.State == api.FateApplied || status.State == api.FateRefused
			x.Send(http.StatusOK, JSONType, fmt.Appendf(nil, "{\"freed\":%t}\n", freed))
		}
	}
}

// doOnRequest runs the route's operation on an earlier write, and returns that write's status.
func (x *Exchange) doOnRequest(id api.RequestID) (api.Fate, bool) {
	if !x.Begin() {
		return api.Fate{}, false
	}
	status, e := x.Call.DoOnRequest(x.r.Context(), id)
	return status, x.finishCall(e)
}

// sendRequestStatus sends an earlier write's outcome and its stored result. A write that the state
// machine or a service refused is reported as "fenced", meaning that it can never be applied, with
// the error as its result.
func (x *Exchange) sendRequestStatus(id api.RequestID, status api.Fate) {
	var result webjson.Renderer
	var failed *gateway.Error
	switch status.State {
	case api.FateApplied:
		result, failed = x.api.renderStored(status.Result)
	case api.FateRefused:
		failed = gateway.NewError(status.Result.Code, "")
	}
	if failed != nil {
		result = webjson.Literal(formatProblem(failed, x.basePath(), gateway.FormatRequestID(id)))
		if failed.Outcome != gateway.Applied {
			status.State = api.FateFenced
		}
	}
	x.SendRendered(http.StatusOK, JSONType, func(dst []byte, out *webjson.Pieces) []byte {
		if dst = append(dst, `{"outcome":"`+status.State.String()+`"`...); result != nil {
			dst = result(append(dst, `,"result":`...), out)
		}
		return append(dst, "}\n"...)
	})
}

// StoredFormatter converts a reply from the deduplication table to the JSON body or the error that
// the client originally got. The table does not hold the request, so fields copied from the request
// are missing. ok is false if the reply belongs to a built-in operation, not to the application.
type StoredFormatter func(api.Result) (body webjson.Renderer, failed *gateway.Error, ok bool)

// SetStoredFormatter sets how the application's stored replies are shown under /v1/requests.
func (a *API) SetStoredFormatter(f StoredFormatter) { a.formatStored = f }

// renderStored renders a stored reply of the application or of a built-in operation.
func (a *API) renderStored(r api.Result) (webjson.Renderer, *gateway.Error) {
	if body, failed, ok := a.formatStored(r); ok {
		return body, failed
	}
	body := fmt.Appendf(nil, `{"index":%d}`, r.Index)
	if change, err := api.DecodeSettings(r.Reply); err == nil {
		shown := a.gateway.Application().ShownSettings(change.Settings)
		body, _ = json.Marshal(shown) // it has only numbers
	} else if info, err := statemachine.DecodeSessionInfo(r.Reply); err == nil {
		body = formatSession(info)
	} else if status, err := api.DecodeFate(r.Reply); err == nil {
		body = fmt.Appendf(nil, `{"outcome":"%s"}`, status.State)
	}
	return webjson.Literal(body), nil
}
