package web

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// faultList is the response of the routes under /v1/faults. A fault that is active on several nodes
// is listed once.
type faultList struct {
	Faults []api.Fault `json:"faults"`
	Silent []uint64    `json:"silent"` // nodes that did not respond, or have faults disabled

	executed bool // some node executed the request now, instead of replaying a stored result
}

func (l *faultList) add(more faultList) {
	l.executed = l.executed || more.executed
	for _, f := range more.Faults {
		if !slices.ContainsFunc(l.Faults, func(g api.Fault) bool { return g.ID == f.ID }) {
			l.Faults = append(l.Faults, f)
		}
	}
}

// merge adds the faults that node id has returned to the list. If the request to that node failed
// with any error but no_such_fault, merge adds the node to l.Silent instead.
func (l *faultList) merge(id uint64, more faultList, err error) {
	l.add(more)
	if err != nil && !isNoSuchFault(err) {
		l.Silent = append(l.Silent, id)
		slices.Sort(l.Silent)
	}
}

func isNoSuchFault(err error) bool {
	var refused *gateway.Error
	return errors.As(err, &refused) && refused.Code == gateway.CodeNoSuchFault
}

// encode returns the list in JSON. Equal lists give equal bytes.
func (l faultList) encode() []byte {
	if l.Faults == nil {
		l.Faults = []api.Fault{}
	}
	if l.Silent == nil {
		l.Silent = []uint64{}
	}
	slices.SortFunc(l.Faults, func(f, g api.Fault) int { return strings.Compare(f.ID, g.ID) })
	body, err := json.Marshal(l)
	assert(err == nil, "web: a list of faults cannot be encoded as JSON")
	return body
}

func decodeFaults(encoded []byte) *faultList {
	var l faultList
	assert(json.Unmarshal(encoded, &l) == nil, "web: stored faults cannot be decoded")
	return &l
}

func (x *Exchange) sendFaults(l faultList) {
	x.Send(http.StatusOK, JSONType, append(l.encode(), '\n'))
}

// otherNodes returns all members except this node, or nil if the request has ?local=true.
func (q *faultRequest) otherNodes() (others []*api.MemberStatus) {
	s, ok := q.api.gateway.LocalStatus()
	if q.local || !ok {
		return nil
	}
	for _, m := range s.Members {
		if m.ID != s.NodeID {
			others = append(others, &m)
		}
	}
	return others
}

// eachNode calls do for all nodes concurrently, and waits until the calls have returned.
func eachNode(nodes []*api.MemberStatus, do func(*api.MemberStatus)) {
	var each sync.WaitGroup
	for _, m := range nodes {
		each.Go(func() { do(m) })
	}
	each.Wait()
}

// collect forwards a fault request to all other nodes concurrently, and merges their responses. It
// does nothing if the client's request has ?local=true.
func (q *faultRequest) collect(method, path, body string) (all faultList) {
	var mu sync.Mutex
	eachNode(q.otherNodes(), func(m *api.MemberStatus) {
		faults, err := q.askNode(m, method, path, body)
		mu.Lock()
		defer mu.Unlock()
		all.merge(m.ID, faults, err)
	})
	return all
}

// maxFaultReplyBytes limits the size of another node's response. It is large enough for a list of
// api.MaxFaults faults.
const maxFaultReplyBytes = 1 << 20

// nodeTimeout is how long to wait for another node's response. A paused node never responds.
const nodeTimeout = 2 * time.Second

// askNode forwards a fault request to another node with ?local=true, so that the node does not
// forward it again. It returns the same errors as callNode.
func (q *faultRequest) askNode(m *api.MemberStatus, method, path, body string) (faultList, error) {
	var list faultList
	header, err := q.callNode(q.ctx, m, method, path+"?local=true", body, &list)
	if err != nil {
		return faultList{}, err
	}
	list.executed = header["Idempotency-Replayed"] == nil
	return list, nil
}

// callNode sends an HTTP request to another node, with the client's idempotency key, and decodes
// the response into out. If the node sends an error response, the error is a *gateway.Error.
func (q *faultRequest) callNode(
	ctx context.Context, m *api.MemberStatus, method, path, body string, out any,
) (http.Header, error) {
	if m.HTTP == "" {
		return nil, errors.New("the node's HTTP address is not known yet")
	}
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	url := q.nodeURL(m.HTTP) + path
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != "" {
		r.Header.Set("Content-Type", JSONType[0])
		// With Expect, the body is sent only after the node has responded with 100 Continue. A paused
		// node thus never receives the body, and cannot execute the request late when it resumes.
		r.Header.Set("Expect", "100-continue")
	}
	if token := q.r.Header.Get("Authorization"); token != "" {
		r.Header.Set("Authorization", token)
	}
	if q.key != "" {
		r.Header["Idempotency-Key"] = q.r.Header["Idempotency-Key"]
		r.Header.Set("Content-Type", JSONType[0]+"; "+requiresParameter+"=Idempotency-Key")
	}
	reply, err := q.api.config.Others.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(io.LimitReader(reply.Body, maxFaultReplyBytes))
	if err != nil {
		return nil, err
	}
	if reply.StatusCode == http.StatusOK {
		return reply.Header, json.Unmarshal(text, out)
	}
	var p struct{ Code, Detail, Next string }
	if err := json.Unmarshal(text, &p); err != nil || p.Code == "" {
		return nil, errors.New("the node sent an error response without a valid error code")
	}
	refused := gateway.NewError(api.Code(p.Code), p.Detail)
	refused.Next = p.Next
	return nil, refused
}
