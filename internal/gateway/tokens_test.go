package gateway_test

import (
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store/native"
)

var worker = auth.Grant{Name: "worker", Role: operation.Writer, Prefix: "jobs"}

func only(g auth.Grant) auth.Tokens { return auth.Tokens{auth.HashOf("secret"): g} }

// A blocked call ends when its token loses a permission, and only then.
func TestRevocationEndsBlockedCall(t *testing.T) {
	p := startCluster(t, 1)[0]
	for name, c := range map[string]struct {
		tokens  auth.Tokens
		revoked bool
	}{
		"deleted":    {nil, true},
		"lower role": {only(auth.Grant{Name: "worker", Role: operation.Reader, Prefix: "jobs"}), true},
		"new prefix": {only(auth.Grant{Name: "worker", Role: operation.Writer, Prefix: "x"}), true},
		"new name":   {only(auth.Grant{Name: "x", Role: operation.Writer, Prefix: "jobs"}), true},
		"unchanged":  {only(worker), false},
	} {
		p.SetTokens(only(worker), true)
		principal, submitted := p.Authenticate("secret"), make(chan struct{})
		signal := sync.OnceFunc(func() { close(submitted) })
		p.node.before = func(*node.Attempt) { signal() }
		pop := p.callAs(principal, native.Pop{Stack: "jobs", Count: 1})
		pop.Wait = time.Hour
		done := make(chan *gateway.Error)
		go func() { done <- pop.Do(t.Context()) }()
		<-submitted
		if p.SetTokens(c.tokens, true); !c.revoked {
			p.run(p.push("jobs", "1"))
		}
		later := p.callAs(principal, native.GetKey{Key: "jobs2"})
		for _, e := range []*gateway.Error{<-done, later.Do(t.Context())} {
			if (e != nil) != c.revoked || e != nil &&
				(e.Code != gateway.CodeUnauthenticated || e.Outcome != gateway.NotApplied) {
				t.Errorf("%s: %+v", name, e)
			}
		}
	}
}

// The retry of a blocking pop gets the first reply at once, although the stack is empty now.
func TestScopedRetryDoesNotBlock(t *testing.T) {
	p := startCluster(t, 1)[0]
	p.run(p.push("jobs", "1"))
	p.SetTokens(only(worker), false)
	for _, token := range []string{"", "secret"} {
		pop := p.callAs(p.Authenticate(token), native.Pop{Stack: "jobs", Count: 1})
		pop.Wait = time.Hour
		pop.SetIdempotencyKey("k")
		if e := pop.Do(t.Context()); e != nil || pop.Result.Replayed != (token != "") {
			t.Errorf("token %q: %+v, %+v", token, pop.Result, e)
		}
	}
}

// Only an admin gets the digest, and every change of a token or a grant changes it.
func TestTokensDigest(t *testing.T) {
	p := startCluster(t, 1)[0]
	digest := func(token string) string {
		c := p.callAs(p.Authenticate(token), native.GetKey{Key: "jobs"})
		s, e := c.Status(t.Context(), 0)
		if e != nil {
			t.Fatal(e)
		}
		return s.TokensDigest
	}
	seen := map[string]bool{"": true}
	if digest("") != "" {
		t.Error("a node without tokens has a digest")
	}
	for _, tokens := range []auth.Tokens{
		{}, only(worker), {auth.HashOf("other"): worker},
		only(auth.Grant{Name: "x", Role: operation.Writer, Prefix: "jobs"}),
		only(auth.Grant{Name: "worker", Role: operation.Reader, Prefix: "jobs"}),
		only(auth.Grant{Name: "worker", Role: operation.Writer}),
	} {
		tokens[auth.HashOf("root")] = auth.Grant{Name: "root", Role: operation.Admin}
		p.SetTokens(tokens, true)
		got := digest("root")
		if seen[got] || got != tokens.Digest() || len(tokens) > 1 && digest("secret") != "" {
			t.Errorf("%v: the admin gets %q, and the worker %q", tokens, got, digest("secret"))
		}
		seen[got] = true
	}
}

// A change from or to the role backup revokes the token, unless it only adds permissions.
func TestRevocationOfBackupRole(t *testing.T) {
	p := startCluster(t, 1)[0]
	revokes := func(from, to operation.Role) bool {
		p.SetTokens(only(auth.Grant{Name: "job", Role: from}), true)
		principal := p.Authenticate("secret")
		p.SetTokens(only(auth.Grant{Name: "job", Role: to}), true)
		return principal.Revoked()
	}
	for role, want := range map[operation.Role][2]bool{
		operation.Monitor: {false, true}, operation.Reader: {true, true},
		operation.Writer: {true, true}, operation.Admin: {true, false},
	} {
		got := [2]bool{revokes(role, operation.BackupAgent), revokes(operation.BackupAgent, role)}
		if got != want {
			t.Errorf("from %s to backup, and back: revoked is %v", role, got)
		}
	}
}
