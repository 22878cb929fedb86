package storehttp_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// What a request was answered is told in the shape of that request's answers, whatever it was.
func TestResultsHaveTheirShape(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	for range 520 { // the session's id then reads like a reply of the store, byte for byte
		f.Curl("/v1/stacks/many/push", "1")
	}
	for _, c := range []struct{ key, method, path, body, result string }{
		{"create", "PUT", "/v1/stacks/a", "", `{"created":true,"size":0,"index":`},
		{"again", "PUT", "/v1/stacks/a", "", `{"created":false,"size":0,"index":`},
		{"push", "POST", "/v1/stacks/a/push", "1", `{"size":1,"index":`},
		{"pop", "POST", "/v1/stacks/a/pop", "", `{"values":["1"],"empty":false,"size":0,"index":`},
		{"empty", "POST", "/v1/stacks/a/pop", "", `{"values":[],"empty":true,"size":0,"index":`},
		{"delete", "DELETE", "/v1/stacks/a", "", `{"deleted":true,"index":`},
		{"open", "POST", "/v1/sessions", "", `{"session":528,"ttl_ms":3600000}`},
	} {
		a := f.Call(c.method, c.path, []byte(c.body), "Idempotency-Key", c.key)
		if a.Status/100 != 2 {
			t.Fatalf("%s: %d %s", c.key, a.Status, a.Body)
		}
		told := f.Call("GET", "/v1/requests/"+c.key, nil)
		want := fmt.Sprintf(`{"outcome":"applied","result":%s`, c.result)
		if told.Status != 200 || !strings.HasPrefix(told.Body, want) {
			t.Errorf("%s was answered %s, and is told as %s", c.key, a.Body, told.Body)
		}
	}
}
