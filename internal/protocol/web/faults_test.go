package web_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// faultList is the response of the fault routes.
type faultList struct {
	Faults []api.Fault
	Silent []uint64
}

func listOf(t *testing.T, a apitest.Reply) (l faultList) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.Body), &l); err != nil || a.Status != 200 {
		t.Fatalf("%d %s", a.Status, a.Body)
	}
	return l
}

// A fault is made at the node that carries it out. Any node lists and ends it.
func TestFaults(t *testing.T) {
	f := apitest.Start(t)
	made := func(s *webtest.Service) (ids []string) {
		for _, a := range s.Faults() {
			ids = append(ids, a.ID)
		}
		return ids
	}
	want := func(here, there string) {
		t.Helper()
		if a, b := made(f.Service), made(f.Peers.Service); strings.Join(a, " ") != here ||
			strings.Join(b, " ") != there {
			t.Errorf("node 1 has %v and node 2 %v", a, b)
		}
	}
	got := listOf(t, f.JSON("POST", "/v1/faults", `{"id":"a","link":[1,2],"loss":1}`))
	if len(got.Faults) != 1 || got.Faults[0].Text != "No message from node 1 to node 2 arrives." {
		t.Errorf("%+v", got)
	}
	listOf(t, f.JSON("POST", "/v1/faults", `{"id":"b","link":[2,1],"type":"Heartbeat","drop":2}`))
	want("a", "b")
	got = listOf(t, f.JSON("POST", "/v1/faults", `{"id":"c","cut":[1]}`))
	if len(got.Faults) != 1 || !slices.Equal(got.Silent, []uint64{3}) {
		t.Errorf("%+v", got)
	}
	want("a c", "b c")
	if got = listOf(t, f.Call("GET", "/v1/faults", nil)); len(got.Faults) != 3 {
		t.Errorf("%+v", got)
	}
	if got = listOf(t, f.Call("GET", "/v1/faults?local=true", nil)); len(got.Faults) != 2 {
		t.Errorf("%+v", got)
	}
	listOf(t, f.Call("DELETE", "/v1/faults/b", nil))
	want("a c", "c")
	got = listOf(t, f.Call("DELETE", "/v1/faults", nil))
	if len(got.Faults) != 2 {
		t.Errorf("%+v", got)
	}
	want("", "")
	got = listOf(t, f.Curl("/v1/faults", `{"disk":2,"stall_ms":5}`))
	if id := got.Faults[0].ID; !regexp.MustCompile(`^[a-z1-9][a-z0-9]{3}$`).MatchString(id) {
		t.Errorf("it is called %q", id)
	}
}

// What cannot go wrong is refused in words.
func TestNoFault(t *testing.T) {
	f := apitest.Start(t)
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
		p := f.JSON("POST", "/v1/faults", body)
		if p.Status != 400 {
			t.Errorf("%s: %d %s", body, p.Status, p.Body)
		}
	}
	if made := f.Service.Faults(); made != nil {
		t.Errorf("made %+v", made)
	}
	f.JSON("POST", "/v1/faults", `{"cut":[1,9]}`).WantProblem(t, 404, "no_such_member", "not_applied")
	f.Service.With(func(s *webtest.Service) { s.Faultless = true })
	f.JSON("POST", "/v1/faults", `{"cut":[1]}`).WantProblem(t, 404, "not_found", "not_applied")
}

// What is done to a process is asked of whoever started it. A node that it ends answers before.
func TestProcessFaults(t *testing.T) {
	f := apitest.Start(t)
	for _, c := range []struct{ body, text string }{
		{`{"node":2,"do":"kill"}`, "Node 2 is killed."}, {`{"node":1,"do":"pause"}`, "Node 1 is paused."},
		{`{"node":3,"do":"start"}`, "Node 3 is started."},
	} {
		if got := listOf(t, f.JSON("POST", "/v1/faults", c.body)); got.Faults[0].Text != c.text {
			t.Errorf("%s: %+v", c.body, got)
		}
	}
	f.API.Config().Supervisor = nil
	f.JSON("POST", "/v1/faults", `{"node":2,"do":"kill"}`).
		WantProblem(t, 409, "fault_refused", "not_applied")
}

var faultScenes = []scene{
	{"no_such_fault", fine, asking("DELETE", "/v1/faults/k3f9", "")},
	{"fault_refused", fine, asking("POST", "/v1/faults", `{"clock":1,"fire":"election"}`)},
	{"fault_refused_process", fine, asking("POST", "/v1/faults", `{"node":3,"do":"kill"}`)},
	{"node_silent", fine, asking("POST", "/v1/faults", `{"disk":3,"stall_ms":5000}`)},
	{"no_faults", func(s *webtest.Service) { s.Faultless = true }, asking("GET", "/v1/faults", "")},
	{"bad_request_fault", fine, asking("POST", "/v1/faults", `{"disk":1,"loss":0.5}`)},
}
