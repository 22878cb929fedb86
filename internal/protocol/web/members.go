package web

import (
	"net"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

func (a *API) addMembers() {
	a.Handle("GET /v1/members", monitor, listMembers)
	for route, op := range map[string]api.AdminOp{
		"POST /v1/members":              api.AdminAdd,
		"POST /v1/members/{id}/promote": api.AdminPromote,
		"POST /v1/members/{id}/replace": api.AdminReplace,
		"DELETE /v1/members/{id}":       api.AdminRemove,
		"POST /v1/leader/transfer":      api.AdminTransfer,
	} {
		a.Handle(route, admin, func(x *Exchange) {
			q := api.AdminRequest{Op: op}
			if x.BeginWrite() && x.noParameters() && x.readAdminRequest(&q) {
				x.administer(q)
			}
		})
	}
}

func listMembers(x *Exchange) {
	if !x.BeginWrite() {
		return
	}
	p, _ := x.Parameters("consistency")
	if stale := p.readOptions().Consistency == api.Stale; p.OK() {
		x.administer(api.AdminRequest{Op: api.AdminList, Stale: stale})
	}
}

// readAdminRequest reads the arguments of a membership change or a leadership transfer.
func (x *Exchange) readAdminRequest(q *api.AdminRequest) (ok bool) {
	switch q.Op {
	case api.AdminAdd:
		return x.readNewMember(q)
	case api.AdminTransfer:
		return x.readObject(webjson.Uint("to", &q.Node, 1))
	}
	q.Node, ok = x.pathNumber("member")
	if ok && q.Op == api.AdminReplace {
		return x.readHolder(q)
	}
	return ok && x.readObject()
}

// readHolder reads the incarnation that a replacement means, if the body names one.
func (x *Exchange) readHolder(q *api.AdminRequest) bool {
	if !x.readObject(webjson.String("incarnation", &q.Incarnation),
		webjson.Bool("if_lost", &q.IfLost)) {
		return false
	}
	if !members.Valid(q.Incarnation, "") {
		return x.Failf(gateway.CodeBadRequest, "The field incarnation is %s; it must be 32 hexadecimal "+
			"digits, as in the list of members.", words.Quote(q.Incarnation))
	}
	return true
}

// readNewMember reads the body of a request to add a member. The ID 0 and a name each stand for the
// node that waits at the peer address.
func (x *Exchange) readNewMember(q *api.AdminRequest) bool {
	hasID := false
	id := webjson.Field{Name: "id", Read: func(r *webjson.Reader) *gateway.Error {
		hasID = true
		return r.Uint("id", &q.Node, 0)
	}}
	if !x.readObject(id, webjson.String("peer", &q.Peer), webjson.String("name", &q.Name)) ||
		!x.normalizePeer(&q.Peer) {
		return false
	}
	switch invalid := members.CheckName(q.Name); {
	case q.Name != "" && invalid != nil:
		return x.Failf(gateway.CodeBadRequest, "The name %s %v.", words.Quote(q.Name), invalid)
	case q.Name != "" && q.Node != 0:
		return x.Failf(gateway.CodeBadRequest, "The body has a name, so its id must be 0.")
	case q.Name == "" && !hasID:
		return x.Failf(gateway.CodeBadRequest, `The field id is missing; send a body such as `+
			`{"id":4,"peer":"10.0.0.4:12379"}.`)
	}
	if q.Node == 0 && q.Peer == "" {
		return x.Failf(gateway.CodeBadRequest, "The field peer is missing; a node without an ID is "+
			"added by the address at which it waits.")
	}
	return true
}

// normalizePeer converts a new member's peer address to host:port, and removes any http:// prefix.
// An empty address is valid: the new member then reports its address when it joins.
func (x *Exchange) normalizePeer(peer *string) bool {
	if x.api.config.AnyPeerAddress {
		return true
	}
	*peer = strings.TrimSpace(*peer)
	if scheme, rest, ok := strings.Cut(*peer, "://"); ok && words.Keyword(scheme) == "http" {
		*peer = rest
	}
	if *peer = strings.TrimSuffix(*peer, "/"); *peer == "" {
		return true
	}
	_, port, err := net.SplitHostPort(*peer)
	if n, invalid := strconv.ParseUint(port, 10, 16); err != nil || invalid != nil || n == 0 {
		return x.Failf(gateway.CodeBadRequest, "The field peer is %s; it must be host:port with a "+
			"port from 1 to 65535, such as 10.0.0.4:12379.", words.Quote(*peer))
	}
	return true
}

// administer lists the members, changes them or transfers leadership, and responds with the
// resulting membership.
func (x *Exchange) administer(q api.AdminRequest) {
	r, e := x.Call.Administer(x.r.Context(), q)
	if !x.Check(e) {
		return
	}
	x.SetNumber("Drystone-Index", r.Reflects())
	x.SetNumber("Drystone-Term", r.Term)
	if q.Stale {
		x.SetNumber("Drystone-Stale-Ms", r.StaleMs)
	}
	x.sendJSON(struct {
		Members []api.MemberStatus `json:"members"`
		Leader  uint64             `json:"leader_id"`
		Joint   bool               `json:"joint"`
		Invited []uint64           `json:"invited"`
		Removed []uint64           `json:"removed"`
		Index   uint64             `json:"index"`

		InvitedNames map[string]uint64 `json:"invited_names,omitempty"`
		Added        uint64            `json:"added,omitempty"`
	}{
		r.Members, r.Leader, r.Joint, append([]uint64{}, r.Invited...), append([]uint64{}, r.Removed...),
		r.Reflects(), r.InvitedNames, r.Node,
	})
}
