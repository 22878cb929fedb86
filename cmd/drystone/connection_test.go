package main

import (
	"context"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// offlineCommands matches the commands that take no endpoints, and those that only group others.
var offlineCommands = regexp.MustCompile(`^((cert|check|completion|dev|explain|generals|inspect|` +
	`recover|restore|serve|sim|token|torture|version)\b.*|kv|leader|member|stack)$`)

// exampleLines has a command line for each usage that needs more than a 1 for each placeholder.
var exampleLines = map[string]string{
	"bench":                       "bench --connections 1 --for 100ms --warm-up 0",
	"cancel STACK [ID]":           "cancel 1 1",
	"import [FILE]":               "import -",
	"lock NAME -- COMMAND...":     "lock 1 -- true",
	"member add N ADDRESS":        "member add 4 127.0.0.1:1",
	"settings set NAME VALUE":     "settings set max-script-steps 1000000",
	"txn TRANSACTION":             `txn {"then":[{"do":"get","key":"k"}]}`,
	"work STACK... -- COMMAND...": "work 1 --until-empty -- true",
}

// After a request with "Connection: close", the node closes first. The client's TLS alert then
// causes a reset, which ends `kubectl port-forward`.
func TestNoCommandSendsConnectionClose(t *testing.T) {
	t.Parallel()
	manual := wantOK(t, "__manual", "--markdown")
	usages := regexp.MustCompile("(?m)^`drystone ([^`]+)`")
	for _, match := range usages.FindAllStringSubmatch(manual, -1) {
		usage := match[1]
		if offlineCommands.MatchString(usage) {
			continue
		}
		line, ok := exampleLines[usage]
		if !ok {
			line = regexp.MustCompile(`\[.*\]`).ReplaceAllString(usage, "")
			line = regexp.MustCompile(`[A-Z.]+`).ReplaceAllString(line, "1")
		}
		t.Run(usage, func(t *testing.T) {
			t.Parallel()
			wantKeepAlive(t, line)
		})
	}
	for _, line := range []string{"status --check", "status --node"} {
		t.Run(line, func(t *testing.T) { wantKeepAlive(t, line) })
	}
}

// wantKeepAlive runs a command at a node with TLS, until it ends or has sent several requests.
func wantKeepAlive(t *testing.T, line string) {
	const enough = 5
	ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
	defer cancel()
	service := webtest.New()
	node := webtest.NewAPI(service)
	var requests atomic.Int64
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Close {
			t.Errorf("%s %s has Connection: close", r.Method, r.URL)
		}
		if requests.Add(1) == enough || r.URL.Path == "/v1/watch" {
			cancel()
		}
		node.ServeHTTP(w, r)
	}))
	defer server.Close()
	service.With(func(s *webtest.Service) {
		for i := range s.View.Members {
			s.View.Members[i].HTTP = server.URL
		}
	})
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(filepath.Join(dir, "ca.pem"), ca, 0o600); err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(ctx, self(t), strings.Fields(line)...)
	c.Dir = dir
	c.Env = append(c.Environ(), "DRYSTONE_ENDPOINTS="+server.URL, "DRYSTONE_CA=ca.pem",
		"XDG_CACHE_HOME="+dir)
	c.Stdin = strings.NewReader(`{"type":"key","name":"a","value":"1"}`)
	if out, _ := c.CombinedOutput(); requests.Load() == 0 {
		t.Errorf("drystone %s has sent no request: %s", line, out)
	}
}
