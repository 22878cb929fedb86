package web

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/words"
)

// Administrator is a Service that knows who its cluster's members are. What is asked of it goes to
// the leader, from any node. No reply is stored for a repeat, under a key or without one: requests
// name the state that is wanted, and what is done already is answered as done. The exception is a
// transfer of leadership to nobody by name, which moves it each time.
type Administrator interface {
	Administer(ctx context.Context, q api.AdminRequest) api.AdminReply
}

func (a *API) addMembers() {
	who, ok := a.service.(Administrator)
	if !ok {
		return
	}
	on := func(method, pattern string, op api.AdminOp) {
		a.Handle(method, pattern, func(x *Exchange) { x.administer(who, op) })
	}
	on(http.MethodGet, "/v1/members", api.AdminList)
	on(http.MethodPost, "/v1/members", api.AdminAdd)
	on(http.MethodPost, "/v1/members/{id}/promote", api.AdminPromote)
	on(http.MethodPost, "/v1/members/{id}/replace", api.AdminReplace)
	on(http.MethodDelete, "/v1/members/{id}", api.AdminRemove)
	on(http.MethodPost, "/v1/leader/transfer", api.AdminTransfer)
}

// administer reads what is asked, and answers with the members as they are then.
func (x *Exchange) administer(who Administrator, op api.AdminOp) {
	if !x.BeginWrite() {
		return
	}
	q := api.AdminRequest{Op: op}
	if op != api.AdminList && !x.noParameters() {
		return
	}
	var ok bool
	switch op {
	case api.AdminList:
		var p Parameters
		if p, ok = x.Parameters("consistency"); ok {
			q.Stale = p.options().Consistency == api.Stale
			ok = p.ok
		}
	case api.AdminAdd:
		ok = x.readAny(fieldNumber("id", &q.Node, 1), fieldText("peer", &q.Peer))
		if ok && q.Node == 0 {
			x.Fail(codeBadRequest, `A member has a number from 1 on, as in {"id":4,"peer":`+
				`"10.0.0.4:12379"}.`)
			return
		}
		ok = ok && x.readPeer(&q.Peer)
	case api.AdminTransfer:
		ok = x.readAny(fieldNumber("to", &q.Node, 1))
	default:
		ok = x.memberNumber(&q.Node) && x.readAny()
	}
	if !ok {
		return
	}
	x.submitted = op != api.AdminList
	x.idempotent = op != api.AdminTransfer || q.Node != 0
	r := who.Administer(x.ctx, q)
	if r.Code != "" {
		x.failAdmin(r)
		return
	}
	if q.Stale {
		x.w.Header()["Drystone-Stale-Ms"] = []string{strconv.FormatUint(r.StaleMs, 10)}
	}
	x.sendMembers(r)
}

// memberNumber reads the {id} of the path.
func (x *Exchange) memberNumber(id *uint64) bool {
	n, err := strconv.ParseUint(x.params[0], 10, 64)
	if err != nil || n == 0 {
		x.failID(fmt.Sprintf("A member is named by its number, from 1 on, not by %s.",
			quoted(x.params[0])))
		return false
	}
	*id = n
	return true
}

// readPeer takes a peer's address as people write it, with http:// or without.
func (x *Exchange) readPeer(peer *string) bool {
	*peer = strings.TrimSpace(*peer)
	if scheme, rest, ok := strings.Cut(*peer, "://"); ok && word(scheme) == "http" {
		*peer = rest
	}
	*peer = strings.TrimSuffix(*peer, "/")
	if *peer == "" {
		return true // the node tells it when it comes
	}
	_, port, err := net.SplitHostPort(*peer)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 {
		x.Fail(codeBadRequest, "peer is "+quoted(*peer)+"; it must be a host and a port up to 65535, "+
			"as in 10.0.0.4:12379.")
		return false
	}
	return true
}

// looksLikeJSON says whether a body was meant to be an object, in whatever encoding.
func looksLikeJSON(body []byte) bool {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, byteOrderMark))
	return bytes.HasPrefix(body, []byte("{")) || words.EncodingOf(body) != ""
}

// readAny reads an optional body of JSON, however it is typed: no value could be meant.
func (x *Exchange) readAny(fields ...jsonField) bool {
	body, ok := x.readBody(jsonBody)
	if !ok || len(body) == 0 {
		return ok
	}
	if err := readObject(body, fields...); err != nil {
		if err.code == codeBadJSON && !looksLikeJSON(body) && !x.typedAsJSON(body, fields) {
			return false
		}
		x.Fail(err.code, err.detail)
		return false
	}
	return true
}

func (x *Exchange) failAdmin(r api.AdminReply) {
	var detail []string
	if r.Detail != "" {
		detail = []string{sentence(r.Detail)}
	}
	if s, ok := x.status(); ok {
		switch {
		case r.Detail == "":
			detail = append(detail, refusal(r.Code, s))
		case r.Code == api.CodeNoLeader:
			detail = append(detail, leadership(s))
		}
	}
	p := newProblem(r.Code, strings.Join(detail, " "))
	switch {
	case r.Outcome != api.Unknown:
	case x.idempotent:
		p.outcome, p.retrySafe = unknown, true
		p.next = "Look at `GET /v1/members`, and repeat it if it is not done: nothing is done twice."
	default:
		p.status, p.outcome, p.retrySafe = http.StatusConflict, unknown, false
		p.next = "Look at `GET /v1/members` for who leads. A repeat may move leadership once more, " +
			"unless `to` names the node that is to have it."
	}
	x.fail(p)
}

// sendMembers renders the members.
func (x *Exchange) sendMembers(r api.AdminReply) {
	out := struct {
		Members []api.MemberStatus `json:"members"`
		Leader  uint64             `json:"leader_id"`
		Joint   bool               `json:"joint"`
		Invited []uint64           `json:"invited"`
		Removed []uint64           `json:"removed"`
		Index   uint64             `json:"index"`
	}{r.Members, r.Leader, r.Joint, r.Invited, r.Removed, r.Reflects()}
	if out.Invited == nil {
		out.Invited = []uint64{}
	}
	if out.Removed == nil {
		out.Removed = []uint64{}
	}
	body, err := json.Marshal(out)
	assert(err == nil, "web: the members cannot be rendered")
	h := x.w.Header()
	h["Drystone-Index"] = []string{strconv.FormatUint(out.Index, 10)}
	h["Drystone-Term"] = []string{strconv.FormatUint(r.Term, 10)}
	x.Send(http.StatusOK, jsonType, append(body, '\n'))
}
