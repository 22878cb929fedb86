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

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// faultList is the response of the fault routes. A fault that several nodes inject appears once.
type faultList struct {
	Faults []api.Fault `json:"faults"`
	Silent []uint64    `json:"silent"` // nodes that did not respond, or do not inject faults

	executed bool // of a write: a part was done now, and not replayed
}

func (l *faultList) add(more faultList) {
	l.executed = l.executed || more.executed
	for _, f := range more.Faults {
		if !slices.ContainsFunc(l.Faults, func(g api.Fault) bool { return g.ID == f.ID }) {
			l.Faults = append(l.Faults, f)
		}
	}
}

// merge adds the response of another node.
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
	assert(err == nil, "web: faults cannot be rendered")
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

// otherNodes returns the members besides this node; none for a local request.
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

// eachNode calls do for all nodes at once, and waits for the calls.
func eachNode(nodes []*api.MemberStatus, do func(*api.MemberStatus)) {
	var each sync.WaitGroup
	for _, m := range nodes {
		each.Go(func() { do(m) })
	}
	each.Wait()
}

// collect sends a request to all other nodes concurrently; with ?local, to none.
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

// maxFaultReplyBytes bounds the reply of another node. api.MaxFaults faults fit.
const maxFaultReplyBytes = 1 << 20

// nodeTimeout is how long another node may take to respond. A paused node never does.
const nodeTimeout = 2 * time.Second

// askNode sends another node a request about its own faults. An error is that of callNode.
func (q *faultRequest) askNode(m *api.MemberStatus, method, path, body string) (faultList, error) {
	var list faultList
	header, err := q.callNode(q.ctx, m, method, path+"?local=true", body, &list)
	if err != nil {
		return faultList{}, err
	}
	list.executed = header["Idempotency-Replayed"] == nil
	return list, nil
}

// callNode sends another node a request, with the client's idempotency key, and decodes the reply
// into out. The error is a *gateway.Error if the node has responded with one.
func (q *faultRequest) callNode(
	ctx context.Context, m *api.MemberStatus, method, path, body string, out any,
) (http.Header, error) {
	if m.HTTP == "" {
		return nil, errors.New("its address is not known yet")
	}
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, baseURL(m.HTTP)+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != "" {
		r.Header.Set("Content-Type", JSONType[0])
		// The body is sent only when the node asks for it. So a paused node that has received the
		// header does not execute the request when it resumes.
		r.Header.Set("Expect", "100-continue")
	}
	if token := q.r.Header.Get("Authorization"); token != "" {
		r.Header.Set("Authorization", token)
	}
	if q.key != "" {
		r.Header["Idempotency-Key"] = q.r.Header["Idempotency-Key"]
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
		return nil, errors.New("its response is invalid")
	}
	refused := gateway.NewError(api.Code(p.Code), p.Detail)
	refused.Next = p.Next
	return nil, refused
}
