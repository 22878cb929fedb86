package web_test

import (
	"encoding/json"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// The status has every field of the contract, also on a node that knows nothing yet.
func TestStatus(t *testing.T) {
	f := apitest.Start(t)
	check := func(a apitest.Reply) map[string]any {
		t.Helper()
		var s map[string]any
		if err := json.Unmarshal([]byte(a.Body), &s); err != nil || a.Status != 200 {
			t.Fatalf("%d %s: %v", a.Status, a.Body, err)
		}
		for _, field := range []string{
			"version", "engine", "cluster_id", "node_id", "incarnation", "role", "term", "leader_id",
			"commit", "applied", "op", "durable", "first_index", "last_index", "snapshot_index",
			"log_time_ms", "cluster_version", "state_hash", "wal_bytes", "sessions", "requests",
			"members", "joint", "settings", "health", "reason", "flags", "uptime_ms",
		} {
			if v, ok := s[field]; !ok || v == nil {
				t.Errorf("%s is %v", field, v)
			}
		}
		return s
	}
	a := f.Call("GET", "/v1/status", nil)
	if s := check(a); s["applied"] != 1.0 || s["node_id"] != 1.0 || len(s["members"].([]any)) != 3 {
		t.Errorf("status %v", s)
	}
	if a.Header.Get("Drystone-Index") != "1" || a.Header.Get("Drystone-Term") != "3" {
		t.Errorf("headers %v", a.Header)
	}
	f.Service.With(func(s *webtest.Service) { s.View = api.Status{} })
	if s := check(f.Call("GET", "/v1/status", nil)); s["version"] != "test" {
		t.Errorf("version %v", s["version"])
	}
}

func TestStatusWaits(t *testing.T) {
	f := apitest.Start(t)
	got := make(chan apitest.Reply)
	go func() { got <- f.Call("GET", "/v1/status?applied=3", nil) }()
	for range 2 {
		f.Curl("/v1/stacks/a/push", "1")
	}
	if a := <-got; a.Status != 200 || a.Header.Get("Drystone-Index") != "3" {
		t.Errorf("%d %v", a.Status, a.Header)
	}
	f.Call("GET", "/v1/status?applied=3", nil, "Drystone-Timeout", "20ms")
	f.Call("GET", "/v1/status?applied=4", nil, "Drystone-Timeout", "20ms").
		WantProblem(t, 503, "behind", "not_applied")
}

func TestHealth(t *testing.T) {
	f := apitest.Start(t)
	for _, c := range []struct {
		name string
		day  func(*webtest.Service)
		code string // "": ready
	}{
		{"ok", fine, ""},
		{"degraded", func(s *webtest.Service) { s.View.Health = api.HealthDegraded }, ""},
		{"a little behind", func(s *webtest.Service) { s.View.StaleMs = 90 }, ""},
		{"far behind", func(s *webtest.Service) { s.View.SilentMs, s.View.StaleMs = 600, 90_000 },
			"behind"},
		{"no leader", func(s *webtest.Service) { s.View.LeaderID = 0 }, "no_leader"},
		{"bootstrapping", func(s *webtest.Service) { s.View.Health = api.HealthBootstrapping },
			"bootstrapping"},
		{"quarantined", func(s *webtest.Service) { s.View.Health = api.HealthQuarantined },
			"quarantined"},
		{"needs upgrade", func(s *webtest.Service) { s.View.Health = api.HealthNeedsUpgrade },
			"quarantined"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := apitest.Start(t)
			f.Service.With(c.day)
			f.Call("GET", "/livez", nil).Want(t, 200, "ok\n")
			if a := f.Call("GET", "/readyz?verbose", nil); c.code == "" {
				a.Want(t, 200, "ok\n")
			} else {
				a.WantProblem(t, 503, c.code, "not_applied")
			}
		})
	}
	f.API.Gateway().Drain()
	f.Call("GET", "/readyz", nil).WantProblem(t, 503, "draining", "not_applied")
	f.Call("GET", "/livez", nil).Want(t, 200, "ok\n")
	f.Curl("/v1/stacks/a/push", "1").Want(t, 200, "{\"size\":1,\"index\":2}\n") // what comes is served
}
