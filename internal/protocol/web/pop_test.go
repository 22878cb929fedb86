package web_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

const popJobs = "/v1/stacks/jobs/pop"

func TestPopWaits(t *testing.T) {
	f := newFront(t)
	got := make(chan answer)
	go func() { got <- f.json("POST", popJobs, `{"wait_ms":60000}`) }()
	f.curl("/v1/stacks/jobs/push", "10")
	a := <-got
	a.want(t, 200, "{\"values\":[\"10\"],\"empty\":false,\"size\":0,\"index\":3}\n")
	if a.header.Get("Drystone-Request-Id") != "1.1.3" || a.header.Get("Drystone-Index") != "3" {
		t.Errorf("headers %v", a.header)
	}
	f.curl("/v1/stacks/jobs/push", "20")
	f.json("POST", popJobs, `{"wait_ms":60000}`, "Accept", "application/octet-stream").
		want(t, 200, "20")
}

// Who waits in vain, without a key, leaves nothing in the log; with one, its answer is final.
func TestPopWaitsInVain(t *testing.T) {
	f := newFront(t)
	f.call("PUT", "/v1/stacks/jobs", nil)
	index := f.service.Index
	a := f.json("POST", popJobs, `{"wait_ms":1}`)
	a.want(t, 200, "{\"values\":[],\"empty\":true,\"size\":0,\"index\":2}\n")
	if f.service.Index != index || a.header.Get("Drystone-Index") != "2" ||
		a.header["Drystone-Request-Id"] != nil {
		t.Errorf("%d entries, headers %v", f.service.Index-index, a.header)
	}
	f.json("POST", popJobs, `{"wait_ms":1}`, "Accept", "application/octet-stream").want(t, 204, "")
	f.json("POST", "/v1/stacks/none/pop", `{"wait_ms":1}`).
		wantProblem(t, 404, "no_such_stack", "not_applied")
	for _, replayed := range []string{"", "true"} {
		a := f.json("POST", popJobs, `{"wait_ms":1}`, "Idempotency-Key", "k")
		a.want(t, 200, "{\"values\":[],\"empty\":true,\"size\":0,\"index\":3}\n")
		if a.header.Get("Idempotency-Replayed") != replayed {
			t.Errorf("headers %v", a.header)
		}
		f.curl("/v1/stacks/jobs/push", "too late")
	}
	f.json("POST", popJobs, `{"wait_ms":1,"count":2}`, "Idempotency-Key", "k").
		wantProblem(t, 422, "key_reused", "not_applied")
}

// Nothing is taken for a client that has left.
func TestPopOfOneWhoLeft(t *testing.T) {
	f := newFront(t)
	p := f.halfClosed("POST "+popJobs+" HTTP/1.1\r\nHost: localhost\r\n"+
		"Content-Type: application/json\r\nContent-Length: 17\r\n\r\n{\"wait_ms\":60000}").
		wantProblem(t, 503, "deadline_passed", "not_applied")
	if !strings.Contains(p.Detail, "closed the connection") {
		t.Error(p.Detail)
	}
}

// A wait that cannot begin, or whose end is not known, is answered like any other pop.
func TestPopThatCannotWait(t *testing.T) {
	f := newFront(t)
	for _, code := range []api.Code{api.CodeNoLeader, api.CodeDraining} {
		f.service.With(func(s *webtest.Service) { s.Refuse = code })
		f.json("POST", popJobs, `{"wait_ms":60000}`).wantProblem(t, 503, string(code), "not_applied")
	}
	f.service.With(func(s *webtest.Service) { s.Refuse, s.Lose = "", true })
	f.json("POST", "/v1/stacks/jobs/push", `{"values":["10","20"]}`)
	f.json("POST", popJobs, `{"wait_ms":60000}`).wantProblem(t, 409, "outcome_unknown", "unknown")
	f.json("POST", popJobs, `{"wait_ms":60000}`, "Idempotency-Key", "k").
		wantProblem(t, 504, "outcome_unknown", "unknown")
}
