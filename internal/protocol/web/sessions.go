package web

import (
	"fmt"
	"net/http"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
)

func (a *API) addSessions() {
	a.Handle(gateway.OpenSession.Route, gateway.OpenSession, func(x *Exchange) {
		if x.beginOutsideSession() && x.Do(nil) {
			x.sendSession()
		}
	})
	a.Handle(gateway.KeepSession.Route, gateway.KeepSession, func(x *Exchange) {
		if x.doForSession() {
			x.sendSession()
		}
	})
	a.Handle(gateway.CloseSession.Route, gateway.CloseSession, func(x *Exchange) {
		if x.doForSession() {
			x.Send(http.StatusOK, JSONType, []byte("{\"deleted\":true}\n"))
		}
	})
}

// beginOutsideSession is BeginWrite for the routes under /v1/sessions and /v1/requests. It also
// refuses session headers, query parameters and body fields, none of which those writes accept.
func (x *Exchange) beginOutsideSession() bool {
	if !x.BeginWrite() {
		return false
	}
	if x.Call.Identity().Session != 0 {
		return x.Failf(gateway.CodeBadRequest, "This route cannot be called within a session: omit "+
			"Drystone-Session, Drystone-Seq and Drystone-Ack.")
	}
	return x.noParameters() && x.ReadOptions()
}

// doForSession runs the route's operation on the session in the path.
func (x *Exchange) doForSession() bool {
	id, ok := x.pathNumber("session")
	return ok && x.beginOutsideSession() && x.Do(statemachine.EncodeSession(nil, id))
}

func (x *Exchange) sendSession() {
	info, err := statemachine.DecodeSessionInfo(x.Call.Result.Reply)
	assert(err == nil, "web: a session cannot be decoded")
	x.Send(http.StatusOK, JSONType, append(formatSession(info), '\n'))
}

func formatSession(info statemachine.SessionInfo) []byte {
	return fmt.Appendf(nil, `{"session":%d,"ttl_ms":%d}`, info.Session, info.TTLMs)
}
