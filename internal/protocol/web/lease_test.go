package web_test

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// reserve reserves a value of a stack, and returns the number of its lease as text.
func (f *front) reserve(stack string) string {
	f.t.Helper()
	var reply struct{ Lease uint64 }
	a := f.call("POST", "/v1/stacks/"+stack+"/reserve", nil)
	if err := json.Unmarshal([]byte(a.body), &reply); err != nil {
		f.t.Fatalf("%d %s: %v", a.status, a.body, err)
	}
	return strconv.FormatUint(reply.Lease, 10)
}

// The life of reserved values, with every reply byte for byte.
func TestLeaseRoutes(t *testing.T) {
	f := newFront(t)
	f.json("POST", "/v1/stacks/q/push", `{"values":["1","2","3"]}`)
	for _, s := range []struct {
		logTime    uint64
		call, body string
		status     int
		reply      string // of a problem: its code
	}{
		{0, "reserve", "", 200, `{"lease":3,"value":"3","deliveries":1,"empty":false,"job":3}`},
		{0, "ack", `{"lease":3}`, 200, `{"size":2,"index":4}`},
		{0, "ack", `{"lease":3}`, 410, "lease_lost"},
		{0, "reserve", `{"end":"bottom","lease_ms":50,"max_deliveries":2}`, 200,
			`{"lease":6,"value":"1","deliveries":1,"empty":false,"job":6}`},
		{49, "extend", `{"lease":6,"lease_ms":20}`, 200, `{"size":1,"index":7}`},
		{68, "nack", `{"lease":6}`, 200, `{"size":2,"index":8}`},
		{68, "reserve", `{"end":"bottom","lease_ms":50,"max_deliveries":2}`, 200,
			`{"lease":9,"value":"1","deliveries":2,"empty":false,"job":6}`},
		{118, "extend", `{"lease":9}`, 410, "lease_lost"}, // the end of the lease took op 10
		{118, "reserve", `{"wait_ms":1000}`, 200,
			`{"lease":12,"value":"2","deliveries":1,"empty":false,"job":12}`},
		{118, "reserve", `{"wait_ms":1}`, 200, `{"lease":null,"value":null,"deliveries":0,"empty":true}`},
		{118, "reserve", "", 200, `{"lease":null,"value":null,"deliveries":0,"empty":true}`},
		{118, "nack", `{}`, 400, "bad_request"},
		{118, "ack", `{"lease":0}`, 400, "bad_request"},
		{118, "ack", ``, 400, "bad_request"},
		{118, "reserve", `{"lease_ms":0}`, 400, "bad_request"},
	} {
		f.service.With(func(l *webtest.Service) { l.LogTime = s.logTime })
		a := f.json("POST", "/v1/stacks/q/"+s.call, s.body)
		if s.status >= 400 {
			a.wantProblem(t, s.status, s.reply, "not_applied")
		} else {
			a.want(t, s.status, s.reply+"\n")
		}
	}
	f.call("GET", "/v1/stacks/q", nil).want(t, 200, `{"name":"q","size":0,"reserved":1}`+"\n")
	f.call("GET", "/v1/stacks/q.dead", nil).want(t, 200, `{"name":"q.dead","size":1}`+"\n")
	f.json("POST", "/v1/stacks/none/ack", `{"lease":1}`).
		wantProblem(t, 404, "no_such_stack", "applied")
}

// A repeat of reserve gets the same lease, and a repeat of ack hears that it was done.
func TestRepeatedLeases(t *testing.T) {
	f := newFront(t)
	f.json("POST", "/v1/stacks/q/push", `{"values":["1","2"]}`)
	for range 2 {
		f.call("POST", "/v1/stacks/q/reserve", nil, "Idempotency-Key", "r").
			want(t, 200, `{"lease":3,"value":"2","deliveries":1,"empty":false,"job":3}`+"\n")
	}
	for range 2 {
		f.json("POST", "/v1/stacks/q/ack", `{"lease":3}`, "Idempotency-Key", "a").
			want(t, 200, `{"size":1,"index":5}`+"\n")
	}
	f.call("GET", "/v1/requests/r", nil).want(t, 200, `{"outcome":"applied","result":`+
		`{"lease":3,"value":"2","deliveries":1,"empty":false,"job":3}}`+"\n")
}

// A value can be handed over: what was done is acknowledged and its result is pushed, or neither.
func TestLeasesInATransaction(t *testing.T) {
	f := newFront(t)
	f.json("POST", "/v1/stacks/q/push", `{"values":["1","2"]}`)
	over := `{"then":[{"do":"push","stack":"next","value":"done"},{"do":"ack","stack":"q","lease":` +
		f.reserve("q") + `}]}`
	f.json("POST", "/v1/txn", over).
		want(t, 200, `{"succeeded":true,"results":[{"size":1,"index":4},{"size":1,"index":4}],`+
			`"index":4}`+"\n")
	f.json("POST", "/v1/txn", over).wantProblem(t, 410, "lease_lost", "not_applied")
	f.call("GET", "/v1/stacks/next/size", nil).want(t, 200, `{"size":1}`+"\n")
	for body, says := range map[string]string{
		`{"then":[{"do":"ack","stack":"q"}]}`:                                  "lease is missing",
		`{"then":[{"do":"reserve","stack":"q"},{"do":"reserve","stack":"q"}]}`: "from the same stack",
	} {
		p := f.json("POST", "/v1/txn", body).wantProblem(t, 400, "bad_request", "not_applied")
		if !strings.Contains(p.Detail, says) {
			t.Errorf("%s: %s", body, p.Detail)
		}
	}
}

var leaseScenes = []scene{
	{"lease_lost", fine, func(f *front) answer {
		f.curl("/v1/stacks/jobs/push", "1")
		f.json("POST", "/v1/stacks/jobs/reserve", `{"lease_ms":1000}`)
		f.service.With(func(s *webtest.Service) { s.LogTime = 1000 })
		return f.json("POST", "/v1/stacks/jobs/ack", `{"lease":3}`, "Idempotency-Key", "k")
	}},
}
