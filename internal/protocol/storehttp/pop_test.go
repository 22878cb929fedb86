package storehttp_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

const popJobs = "/v1/stacks/jobs/pop"

func TestPopWaits(t *testing.T) {
	f := apitest.Start(t)
	got := make(chan apitest.Reply)
	go func() { got <- f.JSON("POST", popJobs, `{"wait_ms":60000}`) }()
	f.Curl("/v1/stacks/jobs/push", "10")
	a := <-got
	a.Want(t, 200, "{\"values\":[\"10\"],\"empty\":false,\"size\":0,\"index\":3}\n")
	if a.Header.Get("Drystone-Request-Id") != "1.1.3" || a.Header.Get("Drystone-Index") != "3" {
		t.Errorf("headers %v", a.Header)
	}
	f.Curl("/v1/stacks/jobs/push", "20")
	f.JSON("POST", popJobs, `{"wait_ms":60000}`, "Accept", "application/octet-stream").
		Want(t, 200, "20")
}

// Who waits in vain, without a key, leaves nothing in the log; with one, its answer is final.
func TestPopWaitsInVain(t *testing.T) {
	f := apitest.Start(t)
	f.Call("PUT", "/v1/stacks/jobs", nil)
	index := f.Service.Index
	a := f.JSON("POST", popJobs, `{"wait_ms":1}`)
	a.Want(t, 200, "{\"values\":[],\"empty\":true,\"size\":0,\"index\":2}\n")
	if f.Service.Index != index || a.Header.Get("Drystone-Index") != "2" ||
		a.Header["Drystone-Request-Id"] != nil {
		t.Errorf("%d entries, headers %v", f.Service.Index-index, a.Header)
	}
	f.JSON("POST", popJobs, `{"wait_ms":1}`, "Accept", "application/octet-stream").Want(t, 204, "")
	f.JSON("POST", "/v1/stacks/none/pop", `{"wait_ms":1}`).
		WantProblem(t, 404, "no_such_stack", "not_applied")
	for _, replayed := range []string{"", "true"} {
		a := f.JSON("POST", popJobs, `{"wait_ms":1}`, "Idempotency-Key", "k")
		a.Want(t, 200, "{\"values\":[],\"empty\":true,\"size\":0,\"index\":3}\n")
		if a.Header.Get("Idempotency-Replayed") != replayed {
			t.Errorf("headers %v", a.Header)
		}
		f.Curl("/v1/stacks/jobs/push", "too late")
	}
	f.JSON("POST", popJobs, `{"wait_ms":1,"count":2}`, "Idempotency-Key", "k").
		WantProblem(t, 422, "key_reused", "not_applied")
}

// Nothing is taken for a client that has left.
func TestPopOfOneWhoLeft(t *testing.T) {
	f := apitest.Start(t)
	p := f.HalfClosed("POST "+popJobs+" HTTP/1.1\r\nHost: localhost\r\n"+
		"Content-Type: application/json\r\nContent-Length: 17\r\n\r\n{\"wait_ms\":60000}").
		WantProblem(t, 503, "deadline_passed", "not_applied")
	if !strings.Contains(p.Detail, "closed the connection") {
		t.Error(p.Detail)
	}
}

// A wait that cannot begin, or whose end is not known, is answered like any other pop.
func TestPopThatCannotWait(t *testing.T) {
	f := apitest.Start(t)
	for _, code := range []api.Code{api.CodeNoLeader, api.CodeDraining} {
		f.Service.With(func(s *webtest.Service) { s.Refuse = code })
		f.JSON("POST", popJobs, `{"wait_ms":60000}`).WantProblem(t, 503, string(code), "not_applied")
	}
	f.Service.With(func(s *webtest.Service) { s.Refuse, s.Lose = "", true })
	f.JSON("POST", "/v1/stacks/jobs/push", `{"values":["10","20"]}`)
	f.JSON("POST", popJobs, `{"wait_ms":60000}`).WantProblem(t, 409, "outcome_unknown", "unknown")
	f.JSON("POST", popJobs, `{"wait_ms":60000}`, "Idempotency-Key", "k").
		WantProblem(t, 504, "outcome_unknown", "unknown")
}
