package storehttp_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// The life of reserved values, with every reply byte for byte.
func TestLeaseRoutes(t *testing.T) {
	f := apitest.Start(t)
	f.JSON("POST", "/v1/stacks/q/push", `{"values":["1","2","3"]}`)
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
		f.Service.With(func(l *webtest.Service) { l.LogTime = s.logTime })
		a := f.JSON("POST", "/v1/stacks/q/"+s.call, s.body)
		if s.status >= 400 {
			a.WantProblem(t, s.status, s.reply, "not_applied")
		} else {
			a.Want(t, s.status, s.reply+"\n")
		}
	}
	f.Call("GET", "/v1/stacks/q", nil).Want(t, 200, `{"name":"q","size":0,"reserved":1}`+"\n")
	f.Call("GET", "/v1/stacks/q.dead", nil).Want(t, 200, `{"name":"q.dead","size":1}`+"\n")
	f.JSON("POST", "/v1/stacks/none/ack", `{"lease":1}`).
		WantProblem(t, 404, "no_such_stack", "applied")
}

// A repeat of reserve gets the same lease, and a repeat of ack hears that it was done.
func TestRepeatedLeases(t *testing.T) {
	f := apitest.Start(t)
	f.JSON("POST", "/v1/stacks/q/push", `{"values":["1","2"]}`)
	for range 2 {
		f.Call("POST", "/v1/stacks/q/reserve", nil, "Idempotency-Key", "r").
			Want(t, 200, `{"lease":3,"value":"2","deliveries":1,"empty":false,"job":3}`+"\n")
	}
	for range 2 {
		f.JSON("POST", "/v1/stacks/q/ack", `{"lease":3}`, "Idempotency-Key", "a").
			Want(t, 200, `{"size":1,"index":5}`+"\n")
	}
	f.Call("GET", "/v1/requests/r", nil).Want(t, 200, `{"outcome":"applied","result":`+
		`{"lease":3,"value":"2","deliveries":1,"empty":false,"job":3}}`+"\n")
}

// A value can be handed over: what was done is acknowledged and its result is pushed, or neither.
func TestLeasesInATransaction(t *testing.T) {
	f := apitest.Start(t)
	f.JSON("POST", "/v1/stacks/q/push", `{"values":["1","2"]}`)
	over := `{"then":[{"do":"push","stack":"next","value":"done"},{"do":"ack","stack":"q","lease":` +
		f.Reserve("q") + `}]}`
	f.JSON("POST", "/v1/txn", over).
		Want(t, 200, `{"succeeded":true,"results":[{"size":1,"index":4},{"size":1,"index":4}],`+
			`"index":4}`+"\n")
	f.JSON("POST", "/v1/txn", over).WantProblem(t, 410, "lease_lost", "not_applied")
	f.Call("GET", "/v1/stacks/next/size", nil).Want(t, 200, `{"size":1}`+"\n")
	for body, says := range map[string]string{
		`{"then":[{"do":"ack","stack":"q"}]}`:                                  "lease is missing",
		`{"then":[{"do":"reserve","stack":"q"},{"do":"reserve","stack":"q"}]}`: "from the same stack",
	} {
		p := f.JSON("POST", "/v1/txn", body).WantProblem(t, 400, "bad_request", "not_applied")
		if !strings.Contains(p.Detail, says) {
			t.Errorf("%s: %s", body, p.Detail)
		}
	}
}
