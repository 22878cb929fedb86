package cli

import (
	"strings"
	"testing"
	"time"
)

// Endpoints, tokens and times are accepted in the forms in which people type or copy them.
func TestGlobalFlagForms(t *testing.T) {
	for _, k := range []string{"DRYSTONE_ENDPOINTS", "DRYSTONE_TOKEN", "DRYSTONE_TIMEOUT"} {
		t.Setenv(k, "")
	}
	const both = "http://a:1 http://b:2"
	for _, c := range []struct{ endpoints, want string }{
		{"a:1,b:2", both}, {"HTTP://a:1/ , b:2", both},
		{byteOrderMark + "a:1\r\n\r\nhttp://b:2/\r\n", both},
		{":1", "http://localhost:1"}, {"", "--endpoints is empty: give host:port, or omit the flag"},
		{"a:65536", `invalid --endpoints "a:65536": the port must be a number from 0 to 65535`},
		{"a", `invalid --endpoints "a": the address must be host:port, such as 127.0.0.1:12380`},
		{"a:1/v1", `invalid --endpoints "a:1/v1": remove /v1; the client appends the route itself`},
		{"a:1/b/v1/add/",
			`invalid --endpoints "a:1/b/v1/add/": remove /v1/add; the client appends the route itself`},
		{"a:1/b/,https://x/b%2Fc/d,https://x:2", "http://a:1/b https://x/b%2Fc/d https://x:2"},
		{"[::1]/b", "http://[::1]/b"},
		{"a:1/b?c", `invalid --endpoints "a:1/b?c": the URL must have the form http://host:port/path`},
		{"ftp://a:1",
			`invalid --endpoints "ftp://a:1": the address must be host:port or an http or https URL`},
	} {
		for _, fromFlag := range []bool{true, false} {
			g := &Globals{App: app}
			root := newRoot(g)
			status, _, _ := root.Find([]string{"status"})
			args := []string{"--timeout", "2 Seconds", "--token", " t\r\n"}
			if fromFlag {
				args = append(args, "--endpoints", c.endpoints)
			} else if c.endpoints == "" {
				continue // an empty variable counts as not set
			} else {
				t.Setenv("DRYSTONE_ENDPOINTS", c.endpoints)
			}
			if err := status.ParseFlags(args); err != nil {
				t.Fatal(err)
			}
			err := g.check(status)
			got := strings.Join(g.Endpoints, " ")
			if err != nil {
				got = err.Error()
			}
			if got != c.want || err == nil && (g.Token != "t" || g.Timeout != 2*time.Second) {
				t.Errorf("%q: %s, %q, %v, want %s", c.endpoints, got, g.Token, g.Timeout, c.want)
			}
		}
		t.Setenv("DRYSTONE_ENDPOINTS", "")
	}
}
