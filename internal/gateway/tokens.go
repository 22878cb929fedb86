package gateway

import (
	"context"

	"github.com/drystone-store/drystone/internal/gateway/auth"
)

// tokenTable holds the tokens that a node accepts. It never changes: SetTokens replaces it.
type tokenTable struct {
	known    map[auth.Hash]credential
	required bool   // if false, a caller without a known token gets the principal Trusted
	version  uint64 // counts the calls of SetTokens
	digest   string // "" before the first SetTokens
}

type credential struct {
	principal Principal
	revoke    context.CancelFunc // cancels principal.valid
}

// SetTokens replaces the tokens that the node accepts. If required is false, a caller without a
// known token is Trusted, as every caller is until SetTokens is first called. SetTokens must not be
// called concurrently with itself.
//
// A token is revoked if it is missing from tokens, or if its name or prefix has changed or its role
// was lowered. The blocked calls and streams of a revoked token end, and its principal fails later
// permission checks.
func (g *Gateway) SetTokens(tokens auth.Tokens, required bool) {
	former := g.tokens.Load().known
	table := &tokenTable{known: make(map[auth.Hash]credential, len(tokens)), required: required}
	table.version, table.digest = g.TokensVersion()+1, tokens.Digest()
	for hash, grant := range tokens {
		c := former[hash]
		p := &c.principal
		if p.valid == nil || p.Name != grant.Name || p.Prefix != grant.Prefix ||
			!grant.Role.Includes(p.Role) {
			p.valid, c.revoke = context.WithCancel(context.Background())
		}
		p.Name, p.Role, p.Prefix = grant.Name, grant.Role, grant.Prefix
		table.known[hash] = c
	}
	g.tokens.Store(table)
	for hash, c := range former {
		if table.known[hash].principal.valid != c.principal.valid {
			c.revoke()
		}
	}
}

// RequiresTokens reports whether a caller without a known token is limited to public operations.
func (g *Gateway) RequiresTokens() bool { return g.tokens.Load().required }

// TokensVersion returns a number that increases with each call of SetTokens. While it is unchanged,
// Authenticate returns the same principal for the same token.
func (g *Gateway) TokensVersion() uint64 { return g.tokens.Load().version }

// Authenticate returns the principal for token. Pass "" if the caller has presented no token. A
// protocol may keep the principal for a whole connection, because every permission check detects a
// revocation.
func (g *Gateway) Authenticate(token string) Principal {
	table := g.tokens.Load()
	if token != "" && len(table.known) > 0 {
		if c, ok := table.known[auth.HashOf(token)]; ok {
			return c.principal
		}
	}
	if table.required {
		return Principal{}
	}
	return Trusted
}

// Revoked reports whether the caller's token was revoked after the caller was authenticated.
func (c *Call) Revoked() bool { return c.caller.Principal.Revoked() }

// Revoked reports whether the principal's token has been revoked.
func (p *Principal) Revoked() bool { return p.valid != nil && p.valid.Err() != nil }

// Revocation returns a context that ends when the caller's token is revoked. A protocol must end a
// stream then. The gateway itself ends blocked calls.
func (c *Call) Revocation() context.Context {
	if valid := c.caller.Principal.valid; valid != nil {
		return valid
	}
	return context.Background()
}

// UntilRevoked returns a context that ends when parent does, or when the caller's token is revoked.
// Call release when the work is done.
func (c *Call) UntilRevoked(parent context.Context) (ctx context.Context, release func()) {
	ctx, cancel := context.WithCancel(parent)
	stop := context.AfterFunc(c.Revocation(), cancel)
	return ctx, func() { stop(); cancel() }
}

func revoked() *Error {
	return NewError(CodeUnauthenticated, "The token was revoked or restricted while the request was "+
		"in progress, so the request was cancelled and had no effect.")
}
