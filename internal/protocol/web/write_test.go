package web_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// A repeat under the same key gets the first reply byte for byte, whatever happened in between,
// and takes no effect; the key means the same quoted or bare.
func TestReplays(t *testing.T) {
	writes := []struct {
		name string
		send func(f *apitest.Server, who ...string) apitest.Reply
	}{
		{"create", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Call("PUT", "/v1/stacks/new", nil, who...)
		}},
		{"delete", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Call("DELETE", "/v1/stacks/a", nil, who...)
		}},
		{"delete what is missing", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Call("DELETE", "/v1/stacks/none", nil, who...)
		}},
		{"push", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Curl("/v1/stacks/a/push", "7", who...)
		}},
		{"push where nothing is", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Curl("/v1/stacks/later/push?create=false", "7", who...)
		}},
		{"pop", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.JSON("POST", "/v1/stacks/a/pop", `{"count":2}`, who...)
		}},
		{"pop bytes", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Call("POST", "/v1/stacks/a/pop", nil,
				append(who, "Accept", "application/octet-stream")...)
		}},
		{"pop of nothing", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Call("POST", "/v1/stacks/empty/pop", nil, who...)
		}},
		{"sCreate", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Curl("/sCreate", "new", who...)
		}},
		{"sPush", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Curl("/sPush", "a,7", who...)
		}},
		{"sPush where nothing is", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Curl("/sPush", "later,7", who...)
		}},
		{"sPop", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Curl("/sPop", "a", who...)
		}},
		{"sPop of nothing", func(f *apitest.Server, who ...string) apitest.Reply {
			return f.Curl("/sPop", "empty", who...)
		}},
	}
	for i, w := range writes {
		key := fmt.Sprintf("k\"%d", i)
		t.Run(w.name, func(t *testing.T) {
			quoted := `"` + strings.ReplaceAll(key, `"`, `\"`) + `"`
			replayed(t, w.send, key, []string{"Idempotency-Key", quoted}, []string{"Idempotency-Key", key})
		})
		t.Run(w.name+" in a session", func(t *testing.T) {
			who := []string{"Drystone-Session", "2", "Drystone-Seq", "7"}
			replayed(t, w.send, "2/7", who, append(who, "Drystone-Ack", "0"))
		})
	}
}

// replayed sends a write and repeats it, in headers that say the same otherwise.
func replayed(
	t *testing.T, send func(*apitest.Server, ...string) apitest.Reply, id string, who, again []string,
) {
	f := apitest.Start(t)
	openSession(f)
	f.Call("PUT", "/v1/stacks/empty", nil)
	f.JSON("POST", "/v1/stacks/a/push", `{"values":["1","2","3"]}`)
	first := send(f, who...)
	if first.Header.Get("Idempotency-Replayed") != "" {
		t.Errorf("the first says that it is a repeat: %v", first.Header)
	}
	// The world goes on: another item, another stack, another leader.
	f.Curl("/v1/stacks/a/push", "in between")
	f.Curl("/v1/stacks/empty/push", "in between")
	f.Call("PUT", "/v1/stacks/later", nil)
	f.Service.With(func(s *webtest.Service) { s.View.LeaderID, s.View.Term = 2, 9 })
	before := f.Service.Ops()
	repeat := send(f, again...)
	if repeat.Status != first.Status || repeat.Body != first.Body {
		t.Errorf("the repeat got %d %q, the first %d %q", repeat.Status, repeat.Body, first.Status,
			first.Body)
	}
	for _, h := range []string{"Drystone-Index", "Drystone-Request-Id", "Content-Type"} {
		if repeat.Header.Get(h) != first.Header.Get(h) {
			t.Errorf("%s: %q, first %q", h, repeat.Header.Get(h), first.Header.Get(h))
		}
	}
	if repeat.Header.Get("Idempotency-Replayed") != "true" ||
		repeat.Header.Get("Drystone-Request-Id") != id {
		t.Errorf("headers of the repeat: %v", repeat.Header)
	}
	if f.Service.Ops() != before {
		t.Error("the repeat took effect")
	}
}

func TestKeyOfAnotherCommand(t *testing.T) {
	f := apitest.Start(t)
	f.Curl("/v1/stacks/a/push", "1", "Idempotency-Key", "k")
	before := f.Service.Ops()
	for _, other := range []func() apitest.Reply{
		func() apitest.Reply { return f.Curl("/v1/stacks/a/push", "2", "Idempotency-Key", "k") },
		func() apitest.Reply { return f.Curl("/v1/stacks/b/push", "1", "Idempotency-Key", "k") },
		func() apitest.Reply {
			return f.Curl("/v1/stacks/a/push?create=false", "1", "Idempotency-Key", "k")
		},
		func() apitest.Reply { return f.Call("POST", "/v1/stacks/a/pop", nil, "Idempotency-Key", "k") },
		func() apitest.Reply { return f.Call("DELETE", "/v1/stacks/a", nil, "Idempotency-Key", `"k"`) },
	} {
		p := other().WantProblem(t, 422, "key_reused", "not_applied")
		if p.RequestID != "k" {
			t.Errorf("request id %q", p.RequestID)
		}
	}
	if f.Service.Ops() != before {
		t.Error("something was done")
	}
	f.JSON("POST", "/v1/stacks/a/push", `{"values":["1"]}`, "Idempotency-Key", "k").
		Want(t, 200, "{\"size\":1,\"index\":2}\n") // the same command, written otherwise
}

// 504 may be repeated blindly, and is only said to those for whom that is safe.
func TestUnknownOutcome(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.Lose = true })
	p := f.Curl("/v1/stacks/a/push", "1", "Idempotency-Key", "k").
		WantProblem(t, 504, "outcome_unknown", "unknown")
	if !*p.RetrySafe || p.RequestID != "k" {
		t.Errorf("with a key: %+v", p)
	}
	p = f.Curl("/v1/stacks/a/push", "2").WantProblem(t, 409, "outcome_unknown", "unknown")
	if *p.RetrySafe || p.RequestID != "1.1.3" {
		t.Errorf("without a key: %+v", p)
	}
	f.Service.With(func(s *webtest.Service) { s.Lose = false })
	a := f.Curl("/v1/stacks/a/push", "1", "Idempotency-Key", "k")
	a.Want(t, 200, "{\"size\":1,\"index\":2}\n")
	if a.Header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("headers %v", a.Header)
	}
}

func TestUnknownOutcomeRetriedByID(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.Lose = true })
	id := f.Curl("/v1/stacks/a/push", "1").WantProblem(t, 409, "outcome_unknown", "unknown").RequestID
	f.Service.With(func(s *webtest.Service) { s.Lose = false })
	for _, key := range []string{id, `"` + id + `"`, id} {
		a := f.Curl("/v1/stacks/a/push", "1", "Idempotency-Key", key)
		a.Want(t, 200, "{\"size\":1,\"index\":2}\n")
		if a.Header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("headers %v", a.Header)
		}
	}
	f.Curl("/v1/stacks/a/push", "2", "Idempotency-Key", id).
		WantProblem(t, 422, "key_reused", "not_applied")
}

// Whatever becomes of a write, its reply names it.
func TestEveryWriteIsNamed(t *testing.T) {
	f := apitest.Start(t)
	for _, key := range []string{"", "mine"} {
		for _, day := range []func(*webtest.Service){
			fine, func(s *webtest.Service) { s.Lose = true }, apitest.Refusing(api.CodeNoLeader),
			apitest.Refusing(api.CodeOverload),
		} {
			f.Service.With(func(s *webtest.Service) { s.Lose, s.Refuse = false, ""; day(s) })
			var headers []string
			if key != "" {
				headers = []string{"Idempotency-Key", key}
			}
			for _, a := range []apitest.Reply{
				f.Curl("/v1/stacks/a/push", "1", headers...),
				f.Curl("/sPush", "a,1", headers...),
			} {
				id := a.Header.Get("Drystone-Request-Id")
				if id == "" || key != "" && id != key {
					t.Errorf("%d %s: named %q", a.Status, a.Body, id)
				}
			}
		}
	}
}

func TestParseKey(t *testing.T) {
	good := map[string]string{
		"a": "a", `"a"`: "a", `"\""`: `"`, `"\\"`: `\`, `a"b`: `a"b`, `a\b`: `a\b`, "!~": "!~",
		`"a,b;c"`: "a,b;c", `\`: `\`, `a"`: `a"`, strings.Repeat("k", 128): strings.Repeat("k", 128),
		`"` + strings.Repeat(`\"`, 128) + `"`: strings.Repeat(`"`, 128),
	}
	for in, want := range good {
		if got, ok := web.ParseKey(in); !ok || got != want {
			t.Errorf("web.ParseKey(%q) = %q, %v; want %q", in, got, ok, want)
		}
	}
	for _, bad := range []string{"", `""`, `"`, `"a`, `"a" `, `"a""`, `"\a"`, `"\`, `"\"`, " ", "a b",
		"\x7f", "é", `"é"`, strings.Repeat("k", 129), `"` + strings.Repeat(`\"`, 129) + `"`} {
		if got, ok := web.ParseKey(bad); ok {
			t.Errorf("web.ParseKey(%q) = %q", bad, got)
		}
	}
}

func FuzzParseKey(f *testing.F) {
	for _, s := range []string{"a", `"a"`, `"\"\\"`, `"`, `"a\`, "é", strings.Repeat("k", 129)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		key, ok := web.ParseKey(s)
		if !ok {
			return
		}
		if len(key) < 1 || len(key) > gateway.MaxIdempotencyKeyBytes {
			t.Errorf("%q is a key of %d bytes", s, len(key))
		}
		for _, c := range []byte(key) {
			if c <= ' ' || c > '~' {
				t.Errorf("%q has %q in it", s, c)
			}
		}
		quoted := `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(key) + `"`
		if again, ok := web.ParseKey(quoted); !ok || again != key {
			t.Errorf("%q quoted is %q, which is read as %q", key, quoted, again)
		}
	})
}

func TestTimeouts(t *testing.T) {
	f := apitest.Start(t)
	for _, good := range []string{"10s", "1m", "60", "60s", "0.5", "500ms", "1.5s", "100000us", ".5"} {
		a := f.Curl("/v1/stacks/a/push", "1", "Drystone-Timeout", good)
		if a.Status != http.StatusOK {
			t.Errorf("%q: %d %s", good, a.Status, a.Body)
		}
	}
}

// What a reply calls a request leads to it, and a key of that name is the same key, whatever the
// key looks like.
func TestRequestIDLeadsToTheRequest(t *testing.T) {
	f := apitest.Start(t)
	for _, key := range []string{"order-17", "1.2.3", "7/7", `"\"1.2.3"`, `"quoted"`} {
		pushed := f.Curl("/v1/stacks/s/push", "x", "Idempotency-Key", key)
		id := pushed.Header.Get("Drystone-Request-Id")
		fate := f.Call("GET", "/v1/requests/"+url.PathEscape(id), nil)
		if pushed.Status != 200 || !strings.HasPrefix(fate.Body, `{"outcome":"applied","result":`) {
			t.Errorf("the key %s is called %s, which leads to %d %s", key, id, fate.Status, fate.Body)
		}
		again := f.Curl("/v1/stacks/s/push", "x", "Idempotency-Key", id)
		again.Want(t, 200, pushed.Body)
	}
}
