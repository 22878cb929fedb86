package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// A command has the same outcome if the read for its message hangs or fails.
func TestStackLookupIsOptional(t *testing.T) {
	defer func(wait time.Duration) { lookupWait = wait }(lookupWait)
	lookupWait = time.Millisecond
	for name, read := range map[string]http.HandlerFunc{
		"hung":      func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"forbidden": refuseWith(http.StatusForbidden, "forbidden"),
		"unknown":   refuseWith(http.StatusNotFound, "not_found"),
	} {
		t.Run(name, func(t *testing.T) {
			api := webtest.NewAPI(webtest.New())
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet && r.URL.Path == "/v1/stacks/q" {
					read(w, r)
				} else {
					api.ServeHTTP(w, r)
				}
			}))
			defer node.Close()
			t.Setenv("DRYSTONE_ENDPOINTS", node.URL)
			for _, step := range []struct {
				line, output string
				status       int
			}{
				{"stack create q", `stack "q" was created`, cli.ExitOK},
				{"reserve q", `drystone: stack "q" is empty`, cli.ExitNothing},
				{"stack delete q", `stack "q" was deleted`, cli.ExitOK},
				{"stack create q", `stack "q" was created`, cli.ExitOK},
				{`txn {"then":[{"do":"delete","stack":"q"}]}`, "", cli.ExitOK},
				{"stack create q", `stack "q" was created`, cli.ExitOK},
			} {
				var out bytes.Buffer
				status := command.Run(app, strings.Fields(step.line), nil, &out, &out)
				if status != step.status || !strings.Contains(out.String(), step.output) ||
					strings.Contains(out.String(), "warning") {
					t.Errorf("%s: exit %d, %q", step.line, status, &out)
				}
			}
		})
	}
}

func refuseWith(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		_, _ = w.Write([]byte(`{"code":"` + code + `","outcome":"not_applied"}`))
	}
}
