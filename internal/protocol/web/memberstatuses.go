package web

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway/clusterview"
)

// memberReport is a member's status, or the reason why there is none.
type memberReport struct {
	ID      uint64      `json:"id"`
	Status  *api.Status `json:"status,omitempty"`
	Problem string      `json:"problem,omitempty"`

	Condition clusterview.Condition `json:"condition"`

	address      string // at which the member was asked; "" if it is not known
	rejectsToken bool
}

// maxCollections bounds the concurrent requests for all members' statuses, each of which takes a
// connection to every member.
const maxCollections = 8

// showMemberStatuses serves callers that can reach only this node, such as a page behind a proxy.
func showMemberStatuses(x *Exchange) {
	defer x.api.collections.Add(-1)
	if x.api.collections.Add(1) > maxCollections {
		x.Failf(api.CodeOverload, "This node is already collecting statuses for %d clients.",
			maxCollections)
		return
	}
	if !x.Begin() || !x.noParameters() {
		return
	}
	own, ok := x.status(0)
	if !ok {
		return
	}
	reports := []memberReport{{ID: own.NodeID, Status: &own, address: x.r.Host}}
	others := slices.DeleteFunc(slices.Clone(own.Members), func(m api.MemberStatus) bool {
		return m.ID == own.NodeID
	})
	reports = append(reports, make([]memberReport, len(others))...)
	var each sync.WaitGroup
	for i, m := range others {
		each.Go(func() {
			reports[1+i] = x.askStatus(&m)
			reports[1+i].address = m.HTTP
		})
	}
	each.Wait()
	slices.SortFunc(reports, func(a, b memberReport) int { return cmp.Compare(a.ID, b.ID) })
	view := viewOf(reports)
	for i := range reports { // the view has the reports' order, followed by any further members
		reports[i].Condition = view.Condition(&view.Nodes[i])
	}
	x.sendJSON(map[string]any{"members": reports, "problems": x.problems(view, &own)})
}

// viewOf judges the cluster by the reports, as `drystone status` does.
func viewOf(reports []memberReport) *clusterview.View {
	nodes := make([]clusterview.Node, len(reports))
	for i, r := range reports {
		nodes[i] = clusterview.Node{
			ID: r.ID, HTTP: r.address, Answers: r.Status != nil, Status: r.Status, Error: r.Problem,
			RejectsToken: r.rejectsToken,
		}
		if r.Status == nil && r.address == "" {
			nodes[i].Error = clusterview.NotAsked
		}
	}
	return clusterview.Collect(nodes)
}

// problems returns the problems of a view, with commands for the application's binary. They derive
// only from statuses that the nodes have sent for the caller's token, so they reveal nothing more.
func (x *Exchange) problems(view *clusterview.View, own *api.Status) []clusterview.Problem {
	app := x.api.gateway.Application()
	program := cmp.Or(app.Name, "drystone")
	devDir := own.Flags["dev"]
	// Without an address, a pasted command would act on the reader's default cluster.
	command := program
	for _, m := range own.Members {
		if m.ID == own.NodeID && m.HTTP != "" {
			command += " --endpoints " + words.Shell(x.nodeURL(m.HTTP))
		}
	}
	problems := view.Problems(clusterview.Operator{
		Program: program, Command: command, IsDev: devDir != "", DevDir: devDir,
	})
	for i, p := range problems {
		problems[i].Cause = words.OfProgram(program, p.Cause, app.OperationNames()...)
		problems[i].Next = words.OfProgram(program, p.Next, app.OperationNames()...)
	}
	return problems
}

func (x *Exchange) askStatus(m *api.MemberStatus) memberReport {
	ctx, cancel := context.WithTimeout(x.r.Context(), nodeTimeout)
	defer cancel()
	silent := memberReport{ID: m.ID, Problem: "It does not respond."}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, x.nodeURL(m.HTTP)+"/v1/status", nil)
	if err != nil || m.HTTP == "" {
		return silent
	}
	r.Header["Authorization"] = x.r.Header["Authorization"]
	reply, err := x.api.config.Others.RoundTrip(r)
	if err != nil {
		return silent
	}
	defer reply.Body.Close()
	var s api.Status
	err = json.NewDecoder(io.LimitReader(reply.Body, maxFaultReplyBytes)).Decode(&s)
	switch {
	case reply.StatusCode != http.StatusOK:
		return memberReport{
			ID: m.ID, Problem: fmt.Sprintf("It refuses the request with status %d.", reply.StatusCode),
			rejectsToken: reply.StatusCode == http.StatusUnauthorized,
		}
	case err != nil || s.NodeID != m.ID:
		return memberReport{ID: m.ID, Problem: "Another node or program responds at its HTTP address."}
	}
	return memberReport{ID: m.ID, Status: &s}
}
