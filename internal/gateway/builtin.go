package gateway

import (
	"context"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/node"
)

// The operations that every node has, whatever its application. api.RequestKind and api.QueryKind
// document their commands and replies.
var (
	OpenSession = &operation.Description{
		Name: "openSession", Route: "POST /v1/sessions", RequestKind: api.OpenSession,
	}
	KeepSession = &operation.Description{
		Name: "keepSession", Route: "POST /v1/sessions/{id}/keepalive", RequestKind: api.KeepSession,
		Idempotent: true,
	}
	CloseSession = &operation.Description{
		Name: "closeSession", Route: "DELETE /v1/sessions/{id}", RequestKind: api.CloseSession,
		Idempotent: true,
	}

	LookUpRequest = &operation.Description{
		Name: "lookUpRequest", Route: "GET /v1/requests/{name}", QueryKind: api.RequestQuery,
		// This read needs the role Writer, because it reveals the replies to writes.
		Read: true, Role: operation.Writer,
	}
	FenceRequest = &operation.Description{
		Name: "fenceRequest", Route: "POST /v1/requests/{name}/fence", RequestKind: api.FenceRequest,
		Idempotent: true,
	}
	FreeRequest = &operation.Description{
		Name: "freeRequest", Route: "DELETE /v1/requests/{name}", RequestKind: api.FreeRequest,
		Idempotent: true,
	}

	ReadSettings = &operation.Description{
		Name: "showSettings", Route: "GET /v1/settings", QueryKind: api.SettingsQuery, Read: true,
		Role: operation.Monitor,
	}
	ChangeSettings = &operation.Description{
		Name: "changeSettings", Route: "PUT /v1/settings", RequestKind: api.SettingsCommand,
		Idempotent: true, Role: operation.Admin,
		MinVersion: api.PartialSettingsSince,
	}
)

// StoredReply reads a request's reply from this node's deduplication table. Call it when a fence
// (an attempt to cancel the request) finds the request already applied: the fence's result omits
// the reply, which may be large. index is the fence's log index. StoredReply returns false if the
// reply has been freed since, or if no memory can be reserved for it.
func (c *Call) StoredReply(ctx context.Context, fence api.Fate, index uint64) (api.Fate, bool) {
	a := node.NewRead(c.Encoded, api.ReadOptions{
		Kind: api.RequestQuery, Consistency: api.Stale, MinIndex: index, MaxReply: api.SmallReply,
	}, c.remainingMs())
	defer a.Release()
	c.submit(ctx, a)
	c.escalate(ctx, a)
	c.holdReply(len(a.Read.Result.Reply))
	stored, err := api.DecodeFate(a.Read.Result.Reply)
	return stored, a.Read.Result.Code == "" && err == nil && stored.Result.Op == fence.Result.Op
}

// Administer forwards a membership request or a leadership transfer to the leader.
//
// These requests bypass the deduplication table. Each states the desired end state, so retrying a
// request that has already taken effect succeeds and changes nothing. The exception is a transfer
// without a target node, which moves leadership every time.
func (c *Call) Administer(ctx context.Context, q api.AdminRequest) (api.AdminReply, *Error) {
	if e := c.checkRole(); e != nil {
		return api.AdminReply{}, e
	}
	ctx, cancel := c.Context(ctx)
	defer cancel()
	c.submitted = q.Op != api.AdminList
	r := c.gateway.node.Administer(ctx, q)
	if r.Code == "" {
		return r, nil
	}
	var detail []string
	if r.Detail != "" {
		detail = []string{words.Sentence(r.Detail)}
	}
	switch s, ok := c.gateway.LocalStatus(); {
	case ok && r.Detail == "":
		detail = append(detail, explainRefusal(r.Code, s))
	case ok && r.Code == api.CodeNoLeader:
		detail = append(detail, describeLeadership(s))
	}
	e := NewError(r.Code, strings.Join(detail, " "))
	switch {
	case r.Outcome != api.Unknown:
	case q.Op != api.AdminTransfer || q.Node != 0:
		e.Outcome, e.RetrySafe = Unknown, true
		e.Next = "Check `GET /v1/members`, and retry if the change is missing: it cannot be applied twice."
	default:
		e.Status, e.Outcome, e.RetrySafe = 409, Unknown, false
		e.Next = "Check the leader with `GET /v1/members`. A retry may move leadership again, unless " +
			"`to` names the target node."
	}
	return r, e
}
