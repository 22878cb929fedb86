package web_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// A lease covers its own faults on every node, and no other fault.
func TestFaultLeaseEndsOnlyItsFaults(t *testing.T) {
	f := apitest.Start(t)
	for _, body := range []string{
		`{"id":"here","link":[1,2],"loss":1,"lease":"a/b"}`,
		`{"id":"there","disk":2,"stall_ms":5,"lease":"a/b"}`,
		`{"id":"cut","cut":[1],"lease":"a/b"}`,
		`{"id":"other","link":[2,1],"loss":1,"lease":"c"}`,
		`{"id":"manual","link":[2,1],"loss":1}`,
		`{"id":"replaced","link":[1,2],"loss":1,"lease":"a/b"}`,
		`{"id":"replaced","link":[1,2],"loss":0.5}`,
	} {
		listOf(t, f.JSON("POST", "/v1/faults", body))
	}
	for _, step := range []struct{ method, path, want string }{
		{"PUT", "/v1/faults/leases/a%2Fb", "cut here there"},
		{"DELETE", "/v1/faults/leases/a%2Fb", "cut here there"},
		{"PUT", "/v1/faults/leases/a%2Fb", ""},
		{"GET", "/v1/faults", "manual other replaced"},
	} {
		var ids []string
		for _, fault := range listOf(t, f.Call(step.method, step.path, nil)).Faults {
			ids = append(ids, fault.ID)
		}
		if got := strings.Join(ids, " "); got != step.want {
			t.Errorf("%s %s returns %q, want %q", step.method, step.path, got, step.want)
		}
	}
}
