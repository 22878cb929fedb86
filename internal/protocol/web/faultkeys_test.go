package web_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/idempotency"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// faultReply returns a record, of a request whose digest repeats one character.
func faultReply(digit string) string {
	return `{"request":"` + strings.Repeat(digit, 64) + `","reply":{"faults":[],"silent":[]}}`
}

var faultReplySamples = []string{
	"PUT /v1/faults/replies/new " + faultReply("a"), "PUT /v1/faults/replies/used " + faultReply("b"),
}

func fillFaultReplies(f *apitest.Server) {
	record := strings.Replace(faultReply("a"), "[]",
		`[{"id":"a","text":"`+strings.Repeat("x", idempotency.MaxBytes/9)+`"}]`, 1)
	for i := range 9 {
		f.JSON("PUT", fmt.Sprint("/v1/faults/replies/", i), record)
	}
}

// faultCluster is three nodes that call each other in memory.
type faultCluster struct {
	services [3]*webtest.Service
	fronts   [3]*web.API // nil: the node is down
}

func newFaultCluster() *faultCluster {
	c := &faultCluster{}
	for id := 1; id <= 3; id++ {
		c.start(id)
	}
	return c
}

// start starts a node, without faults and stored replies.
func (c *faultCluster) start(id int) {
	s := webtest.New()
	s.With(func(s *webtest.Service) {
		s.View.NodeID, s.View.Members = uint64(id), nil
		for n := range uint64(3) {
			s.View.Members = append(s.View.Members,
				api.MemberStatus{ID: n + 1, HTTP: fmt.Sprint("127.0.0.1:", n+1)})
		}
	})
	c.services[id-1], c.fronts[id-1] = s, webtest.NewAPIWith(s, gateway.Config{},
		web.Config{Others: c})
}

func (c *faultCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	front := c.fronts[r.URL.Port()[0]-'1']
	if front == nil {
		return nil, errors.New("the node is down")
	}
	w := httptest.NewRecorder()
	front.ServeHTTP(w, r)
	return w.Result(), nil
}

func (c *faultCluster) call(id int, request, key string) apitest.Reply {
	parts := strings.SplitN(request+" ", " ", 3)
	w := httptest.NewRecorder()
	r := httptest.NewRequest(parts[0], "http://localhost"+parts[1],
		strings.NewReader(strings.TrimSpace(parts[2])))
	r.Header.Set(apitest.KeyHeader, key)
	c.fronts[id-1].ServeHTTP(w, r)
	return apitest.Reply{Status: w.Code, Header: w.Header(), Body: w.Body.String()}
}

func (c *faultCluster) count() (n int) {
	for _, s := range c.services {
		n += len(s.Faults())
	}
	return n
}

// A retry on any node gets the first reply and does nothing, whatever has happened since.
func TestFaultKeys(t *testing.T) {
	for _, request := range []string{
		`POST /v1/faults {"link":[2,1],"drop":1}`, `POST /v1/faults {"cut":[1]}`,
		`POST /v1/faults {"disk":1,"fail_sync":true}`, "DELETE /v1/faults", "DELETE /v1/faults/a",
	} {
		c := newFaultCluster()
		const key, lasting = "../k%?", `POST /v1/faults {"id":"a","link":[2,3],"loss":1}`
		listOf(t, c.call(1, lasting, "before"))
		c.fronts[2] = nil
		first := c.call(1, request, key)
		if len(listOf(t, first).Faults) != 1 || first.Header["Idempotency-Replayed"] != nil {
			t.Errorf("%s: %v %s", request, first.Header, first.Body)
		}
		c.start(1)
		c.start(3)
		c.services[1].Heal("")
		listOf(t, c.call(1, lasting, "after"))
		for id := 1; id <= 3; id++ {
			retry := c.call(id, request, key)
			retry.Want(t, 200, first.Body)
			if retry.Header.Get("Idempotency-Replayed") != "true" || c.count() != 1 {
				t.Errorf("%s at node %d: %v, and %d faults last", request, id, retry.Header, c.count())
			}
			c.call(id, `POST /v1/faults {"disk":3,"stall_ms":5}`, key).
				WantProblem(t, 422, "key_reused", "not_applied")
		}
	}
}

// Duplicates that reach several nodes at once make one fault.
func TestFaultKeysAtOnce(t *testing.T) {
	c := newFaultCluster()
	var all sync.WaitGroup
	var executed atomic.Int64
	for i := range 12 {
		all.Go(func() {
			a := c.call(i%3+1, `POST /v1/faults {"link":[2,1],"loss":1}`, "k")
			if a.Status != 200 {
				t.Errorf("%d %s", a.Status, a.Body)
			}
			if a.Header["Idempotency-Replayed"] == nil {
				executed.Add(1)
			}
		})
	}
	if all.Wait(); c.count() != 1 || executed.Load() != 1 {
		t.Errorf("%d faults, and %d replies that are not replayed", c.count(), executed.Load())
	}
}

func TestFaultWithManyNodes(t *testing.T) {
	f := apitest.Start(t)
	cut := `{"cut":[2` + strings.Repeat(",1", api.MaxFaultNodes-1)
	got := listOf(t, f.JSON("POST", "/v1/faults", cut+"]}")).Faults[0]
	if got.Text != "No message passes between nodes 2 and 1 and the others." {
		t.Errorf("%.200s", got.Text)
	}
	p := f.JSON("POST", "/v1/faults", cut+",1]}").WantProblem(t, 400, "bad_request", "not_applied")
	if !strings.Contains(p.Detail, "limit is 1000") {
		t.Error(p.Detail)
	}
}
