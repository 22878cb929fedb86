package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// status --node judges one node whatever the others do, with TLS and without a token.
func TestStatusNode(t *testing.T) {
	t.Parallel()
	certs := proc.NewCerts(t)
	c := proc.StartSecure(t, proc.Options{}, certs)
	await := func(wantStatus int, want, endpoints string, flags ...string) {
		t.Helper()
		args := append([]string{"status", "--node", "--endpoints", endpoints}, flags...)
		for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			out, errs, status := drystone(t, args...)
			if status == wantStatus && strings.Contains(out+errs, want) {
				return
			}
			if time.Since(start) > proc.Timeout {
				t.Fatalf("%v: got %d, want %d and %q: %s%s", args, status, wantStatus, want, out, errs)
			}
		}
	}
	first, ca := c.Node(1).URL(), "--ca="+certs.Dir
	c.Node(3).Kill()
	await(cli.ExitOK, first+" is ready", first, ca)
	await(cli.ExitFailed, "nothing is listening", c.Node(3).URL(), ca)
	await(cli.ExitFailed, "Give the cluster's ca.pem", first)
	await(cli.ExitUsage, "judges one node", strings.Join(c.URLs(), ","), ca)
	c.Node(2).Kill()
	await(cli.ExitFailed, `"code"`, first, ca, "--json")

	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("the probe sent the token")
		}
	}))
	defer other.Close()
	await(cli.ExitFailed, "is not from a node", other.URL, "--token", certs.Token)
}
