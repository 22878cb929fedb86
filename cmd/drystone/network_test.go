package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// TestProxyIsNamed: errors name the proxy between the command line and the cluster, whatever it
// does, but never its password.
func TestProxyIsNamed(t *testing.T) {
	t.Parallel()
	serve := func(h http.HandlerFunc) string {
		s := httptest.NewServer(h)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	proxies := map[string]string{
		"denies": serve(func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, "denied", http.StatusForbidden)
		}),
		"answers for itself": serve(func(w http.ResponseWriter, r *http.Request) {
			w.Write([]byte("<html>welcome"))
		}),
		"speaks no HTTP": serve(func(w http.ResponseWriter, r *http.Request) {
			c, _, err := w.(http.Hijacker).Hijack()
			if err == nil {
				c.Write([]byte("220 ready\r\n"))
				c.Close()
			}
		}),
		"is not there":  proc.Loopback(proc.FreePorts(t, 1)[0]),
		"never answers": mute(t),
	}
	for name, address := range proxies {
		for _, command := range []string{"push s a", "pop s", "--json size s", "status", "member list"} {
			t.Run(name+"/"+command, func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
				defer cancel()
				c := exec.CommandContext(ctx, self(t), append(strings.Fields(command),
					"--endpoints", "node.example:12380,two.example:12380", "--timeout", "300ms")...)
				c.Env = append(c.Environ(), "HTTP_PROXY=", "no_proxy=", "NO_PROXY=",
					"http_proxy=http://me:secret@"+address)
				out, err := c.CombinedOutput()
				text, named := string(out), "the proxy http://"+address+", set by the variable http_proxy"
				_, around, _ := strings.Cut(text, "Set no_proxy=")
				hosts, _, _ := strings.Cut(around, " ")
				if err == nil || !strings.Contains(text, named) || strings.Contains(text, "secret") ||
					hosts != "node.example,two.example" && hosts != "two.example,node.example" {
					t.Errorf("%v: %s", err, text)
				}
			})
		}
	}
}

// TestProxyKeepsWrites: a proxy passes on reads and no writes. The error of a write says that the
// outcome is unknown, and then names the proxy.
func TestProxyKeepsWrites(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			http.Error(w, "later", http.StatusBadGateway)
			return
		}
		w.Header().Set("Drystone-Index", "1")
		io.WriteString(w, `{"cluster_id":"c","node_id":1,"health":"ok"}`)
	}))
	defer proxy.Close()
	c := exec.CommandContext(t.Context(), self(t), "push", "s", "a", "--timeout", "300ms",
		"--endpoints", "node.example:12380")
	c.Env = append(c.Environ(), "HTTP_PROXY=", "no_proxy=", "NO_PROXY=", "http_proxy="+proxy.URL)
	out, _ := c.CombinedOutput()
	if status := c.ProcessState.ExitCode(); status != cli.ExitUnknown ||
		!strings.Contains(string(out), "applied later; requests to http://node.example:12380 use") {
		t.Errorf("exit status %d: %s", status, out)
	}
}

// mute returns the address of a server that accepts connections and never answers.
func mute(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}
