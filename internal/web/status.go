package web

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"github.com/drystone-store/drystone/internal/api"
)

func (a *API) addStatus() {
	a.Handle(http.MethodGet, "/v1/status", showStatus)
	a.Handle(http.MethodGet, "/livez", livez)
	a.Handle(http.MethodGet, "/readyz", readyz)
}

// showStatus answers with the node's own view, after waiting for an index if one is asked for.
func showStatus(x *Exchange) {
	if !x.Begin() {
		return
	}
	p, ok := x.Parameters("applied")
	if !ok {
		return
	}
	index := p.Number("applied", 0, 0, 1<<63)
	if !p.ok {
		return
	}
	s, err := x.api.service.Status(x.ctx, index)
	switch {
	case err != nil && index == 0:
		x.Fail(codeInternal, "The node did not tell its state: "+stopped(err.Error()))
		return
	case err != nil && x.api.drains() && x.ctx.Err() == nil:
		x.failRefused(api.CodeDraining)
		return
	case err != nil || s.Applied < index:
		if fresh, ok := x.status(); ok {
			s = fresh
		}
		x.failBehind(s, index)
		return
	}
	if s.Version == "" {
		s.Version = x.api.config.Version
	}
	s.Reason = x.api.named(s.Reason)
	if x.api.upgraded != nil {
		s.Application = x.api.upgraded()
	}
	if s.Members == nil {
		s.Members = []api.MemberStatus{}
	}
	if s.Flags == nil {
		s.Flags = map[string]string{}
	}
	body, err := json.Marshal(s)
	assert(err == nil, "web: a status cannot be rendered")
	h := x.w.Header()
	h["Drystone-Index"] = []string{strconv.FormatUint(s.Applied, 10)}
	h["Drystone-Term"] = []string{strconv.FormatUint(s.Term, 10)}
	x.Send(http.StatusOK, jsonType, append(body, '\n'))
}

// livez says that the process answers. It depends on nothing else: a node that is restarted
// because the others are away would make it worse.
func livez(x *Exchange) { x.Send(http.StatusOK, textType, []byte("ok\n")) }

// readyz says whether this node should get requests: it knows a leader and has caught up.
func readyz(x *Exchange) {
	s, ok := x.status()
	code, detail := unready(s)
	switch {
	case x.api.drains():
		x.Fail(api.CodeDraining, refusal(api.CodeDraining, s))
	case !ok:
		x.Fail(codeInternal, "The node did not tell its state.")
	case code != "":
		x.Fail(code, detail)
	case !x.hasExecuted():
		x.Fail(codeBehind, fmt.Sprintf("Node %d executes its log: it has applied up to index %d of %d.",
			s.NodeID, s.Applied, max(s.Applied, s.Commit)))
	default:
		x.Send(http.StatusOK, textType, []byte("ok\n"))
	}
}

// hasExecuted says whether this node has once been through all that it knew to be committed. After
// a start, that may take much longer than to hear of it. A read is answered behind those entries.
func (x *Exchange) hasExecuted() bool {
	if x.api.executed.Load() {
		return true
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), factsTimeout)
	defer cancel()
	o := api.ReadOptions{Kind: api.SettingsQuery, Consistency: api.Stale}
	if x.api.service.Query(ctx, nil, o).Code == "" {
		x.api.executed.Store(true)
	}
	return x.api.executed.Load()
}

func unready(s api.Status) (api.Code, string) {
	switch {
	case s.Health == api.HealthBootstrapping:
		return api.CodeBootstrapping, refusal(api.CodeBootstrapping, s)
	case s.Health == api.HealthQuarantined, s.Health == api.HealthNeedsUpgrade:
		return api.CodeQuarantined, refusal(api.CodeQuarantined, s)
	case s.LeaderID == 0:
		return api.CodeNoLeader, refusal(api.CodeNoLeader, s)
	case s.StaleMs == api.NeverHeardMs:
		return codeBehind, fmt.Sprintf("Node %d has not caught up with the leader, node %d, since it "+
			"started: it has applied up to index %d of %d.", s.NodeID, s.LeaderID, s.Applied,
			max(s.Applied, s.Commit))
	case s.SilentMs > 0 && s.StaleMs > s.SilentMs:
		return codeBehind, fmt.Sprintf("Node %d has applied up to index %d, and is %d ms behind the "+
			"leader, node %d.", s.NodeID, s.Applied, s.StaleMs, s.LeaderID)
	}
	return "", ""
}
