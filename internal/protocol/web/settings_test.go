package web_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// TestSettings: a change leaves what it does not name, and a repeat gets the first answer though
// others have changed more since.
func TestSettings(t *testing.T) {
	f := apitest.Start(t)
	const before = `{"max_value_bytes":1048576,"max_sessions":10000,"session_ttl_ms":3600000,` +
		`"max_requests_bytes":268435456,"request_retention_ms":600000,"max_data_bytes":0,` +
		`"max_script_steps":200000000,"max_script_bytes":33554432}` + "\n"
	f.Call("GET", "/v1/settings", nil).Want(t, 200, before)
	once := strings.Replace(before, "10000", "7", 1)
	f.JSON("PUT", "/v1/settings", `{"max_sessions":7}`, apitest.KeyHeader, "k1").Want(t, 200, once)
	twice := strings.Replace(once, "3600000", "5", 1)
	f.JSON("PUT", "/v1/settings", `{"session_ttl_ms":5}`).Want(t, 200, twice)
	f.JSON("PUT", "/v1/settings", `{"max_sessions":7}`, apitest.KeyHeader, "k1").Want(t, 200, once)
	f.Call("GET", "/v1/settings", nil).Want(t, 200, twice)
	f.Call("GET", "/v1/requests/k1", nil).
		Want(t, 200, `{"outcome":"applied","result":`+strings.TrimSpace(once)+"}\n")
	for body, code := range map[string]string{
		`{"max_value_bytes":0}`: "bad_request", `{"max_value_bytes":99999999}`: "bad_request",
		`{"max_value":1}`: "unknown_field", `{"max_sessions":"7"}`: "bad_json",
	} {
		f.JSON("PUT", "/v1/settings", body).WantProblem(t, 400, code, "not_applied")
	}
}
