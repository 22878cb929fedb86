package web_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/faults"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// others are the nodes beside the one that is tested: node 2 answers, and node 3 is dead.
type neighbours struct {
	service *webtest.Service
	front   *web.API
}

func newNeighbours() *neighbours {
	o := &neighbours{service: webtest.New()}
	o.service.With(func(s *webtest.Service) { s.View.NodeID = 2 })
	o.front = webtest.NewAPI(o.service)
	return o
}

func (o *neighbours) RoundTrip(r *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(r.URL.Host, "127.0.0.1:2") {
		return nil, errors.New("nobody is there")
	}
	w := httptest.NewRecorder()
	r.RequestURI = r.URL.RequestURI()
	o.front.ServeHTTP(w, r)
	return w.Result(), nil
}

// process is what a dev cluster does to its nodes.
func process(_ context.Context, a faults.ProcessAction) (replayed bool, err error) {
	if a.Node == 3 && a.Do == "kill" {
		err = &faults.ProcessError{
			Detail: "node 3 is not running: its state is killed", Next: "Start it with `drystone dev start 3`.",
		}
	}
	return false, err
}

// faultList is the response of the fault routes.
type faultList struct {
	Faults []api.Fault
	Silent []uint64
}

func listOf(t *testing.T, a answer) (l faultList) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.body), &l); err != nil || a.status != 200 {
		t.Fatalf("%d %s", a.status, a.body)
	}
	return l
}

// A fault is made at the node that carries it out. Any node lists and ends it.
func TestFaults(t *testing.T) {
	f := newFront(t)
	made := func(s *webtest.Service) (ids []string) {
		for _, a := range s.Faults() {
			ids = append(ids, a.ID)
		}
		return ids
	}
	want := func(here, there string) {
		t.Helper()
		if a, b := made(f.service), made(f.others.service); strings.Join(a, " ") != here ||
			strings.Join(b, " ") != there {
			t.Errorf("node 1 has %v and node 2 %v", a, b)
		}
	}
	got := listOf(t, f.json("POST", "/v1/faults", `{"id":"a","link":[1,2],"loss":1}`))
	if len(got.Faults) != 1 || got.Faults[0].Text != "No message from node 1 to node 2 arrives." {
		t.Errorf("%+v", got)
	}
	listOf(t, f.json("POST", "/v1/faults", `{"id":"b","link":[2,1],"type":"Heartbeat","drop":2}`))
	want("a", "b")
	got = listOf(t, f.json("POST", "/v1/faults", `{"id":"c","cut":[1]}`))
	if len(got.Faults) != 1 || !slices.Equal(got.Silent, []uint64{3}) {
		t.Errorf("%+v", got)
	}
	want("a c", "b c")
	if got = listOf(t, f.call("GET", "/v1/faults", nil)); len(got.Faults) != 3 {
		t.Errorf("%+v", got)
	}
	if got = listOf(t, f.call("GET", "/v1/faults?local=true", nil)); len(got.Faults) != 2 {
		t.Errorf("%+v", got)
	}
	listOf(t, f.call("DELETE", "/v1/faults/b", nil))
	want("a c", "c")
	got = listOf(t, f.call("DELETE", "/v1/faults", nil))
	if len(got.Faults) != 2 {
		t.Errorf("%+v", got)
	}
	want("", "")
	got = listOf(t, f.curl("/v1/faults", `{"disk":2,"stall_ms":5}`))
	if id := got.Faults[0].ID; !regexp.MustCompile(`^[a-z1-9][a-z0-9]{3}$`).MatchString(id) {
		t.Errorf("it is called %q", id)
	}
}

// What cannot go wrong is refused in words.
func TestNoFault(t *testing.T) {
	f := newFront(t)
	for _, body := range []string{
		`{}`, `{"link":[1,2]}`, `{"link":[1,1],"loss":1}`, `{"link":[1],"loss":1}`, `{"cut":[]}`,
		`{"link":[1,2],"loss":1.5}`, `{"link":[1,2],"loss":-1}`, `{"link":[1,2],"loss":"x"}`,
		`{"link":[1,2],"loss":NaN}`, `{"link":[0,2],"loss":1}`, `{"link":[1,2],"disk":1,"loss":1}`,
		`{"link":[1,2],"loss":1,"stall_ms":5}`, `{"link":[1,2],"loss":1,"type":"Vote"}`,
		`{"link":[1,2],"delay_ms":600001}`, `{"link":[1,2],"drop":1,"loss":0.5}`,
		`{"disk":1}`, `{"disk":1,"stall_ms":5,"fail_sync":true}`, `{"disk":1,"loss":1}`,
		`{"disk":1,"stall_ms":600001}`, `{"clock":1}`, `{"clock":1,"fire":"heartbeat"}`,
		`{"node":1}`, `{"node":1,"do":"explode"}`, `{"disk":1,"stall_ms":5,"do":"kill"}`,
		`{"disk":1,"stall_ms":5,"fire":"election"}`,
	} {
		p := f.json("POST", "/v1/faults", body)
		if p.status != 400 {
			t.Errorf("%s: %d %s", body, p.status, p.body)
		}
	}
	if made := f.service.Faults(); made != nil {
		t.Errorf("made %+v", made)
	}
	f.json("POST", "/v1/faults", `{"cut":[1,9]}`).wantProblem(t, 404, "no_such_member", "not_applied")
	f.service.With(func(s *webtest.Service) { s.Faultless = true })
	f.json("POST", "/v1/faults", `{"cut":[1]}`).wantProblem(t, 404, "not_found", "not_applied")
}

// What is done to a process is asked of whoever started it. A node that it ends answers before.
func TestProcessFaults(t *testing.T) {
	f := newFront(t)
	for _, c := range []struct{ body, text string }{
		{`{"node":2,"do":"kill"}`, "Node 2 is killed."}, {`{"node":1,"do":"pause"}`, "Node 1 is paused."},
		{`{"node":3,"do":"start"}`, "Node 3 is started."},
	} {
		if got := listOf(t, f.json("POST", "/v1/faults", c.body)); got.Faults[0].Text != c.text {
			t.Errorf("%s: %+v", c.body, got)
		}
	}
	f.api.Config().Process = nil
	f.json("POST", "/v1/faults", `{"node":2,"do":"kill"}`).
		wantProblem(t, 409, "fault_refused", "not_applied")
}

var faultScenes = []scene{
	{"no_such_fault", fine, asking("DELETE", "/v1/faults/k3f9", "")},
	{"fault_refused", fine, asking("POST", "/v1/faults", `{"clock":1,"fire":"election"}`)},
	{"fault_refused_process", fine, asking("POST", "/v1/faults", `{"node":3,"do":"kill"}`)},
	{"node_silent", fine, asking("POST", "/v1/faults", `{"disk":3,"stall_ms":5000}`)},
	{"no_faults", func(s *webtest.Service) { s.Faultless = true }, asking("GET", "/v1/faults", "")},
	{"bad_request_fault", fine, asking("POST", "/v1/faults", `{"disk":1,"loss":0.5}`)},
}
