package gateway

import (
	"context"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// Principal is an authenticated caller; see Gateway.Authenticate. The zero value may only call
// public operations.
type Principal struct {
	// Name is the name of the caller's token, or "" if the caller has not presented a known token. It
	// is the scope of the caller's idempotency keys, sessions and request IDs.
	Name   string
	Prefix string // the caller may only use object names that start with this prefix
	Role   operation.Role

	isMounted bool            // see Gateway.MountedPrincipal
	valid     context.Context // cancelled when the token is revoked; nil without a token
}

// Trusted is the principal that may call every operation. It stands for a caller in the same
// process, and for any caller of a node that does not require tokens.
var Trusted = Principal{Role: operation.Admin}

// MountedPrincipal returns the principal of a caller without a token that reaches the node through
// the HTTP server of the program that has mounted it. It may call the application's operations, but
// may not submit raw commands.
func (g *Gateway) MountedPrincipal() Principal {
	if g.Application().HasRawCommands {
		return Principal{Role: operation.Reader, isMounted: true}
	}
	return Principal{Role: operation.Writer, isMounted: true}
}

// IsMounted reports whether the principal comes from Gateway.MountedPrincipal.
func (p *Principal) IsMounted() bool { return p.isMounted }

// Principal returns the call's caller.
func (c *Call) Principal() Principal { return c.caller.Principal }

// Authorize checks that the principal has the role that op requires, and may use every name in
// encoded, which is a command or query. It returns encoded; if that lists names, the listing is
// first narrowed to the principal's prefix. Call.Do runs this check for each call. A protocol that
// packs several commands into one call uses Authorize to refuse them one by one.
func (p *Principal) Authorize(op *operation.Description, encoded []byte) ([]byte, *Error) {
	if e := p.CheckRole(op.RequiredRole()); e != nil || p.Prefix == "" || op.Names == nil {
		return encoded, e
	}
	if op.Narrow != nil {
		encoded = op.Narrow(encoded, p.Prefix)
	}
	for _, name := range op.Names(encoded) {
		if e := p.CheckName(name); e != nil {
			return encoded, e
		}
	}
	return encoded, nil
}

func (c *Call) authorize() (e *Error) {
	// Check the role for each command that the call packs, because the caller's role may have been
	// lowered since the protocol packed them.
	for _, part := range c.protocol.Parts {
		if needs := part.RequiredRole(); !c.caller.Principal.Role.Includes(needs) {
			return c.caller.Principal.CheckRole(needs)
		}
	}
	c.Encoded, e = c.caller.Principal.Authorize(c.Operation, c.Encoded)
	return e
}

// AuthorizeName checks that the principal may use a name. Do checks all names of a call anyway, but
// a protocol that learns a name before it has read the rest of a request may call AuthorizeName to
// refuse early.
func (c *Call) AuthorizeName(name string) *Error { return c.caller.Principal.CheckName(name) }

// CheckName returns an error if a name is outside the principal's prefix.
func (p *Principal) CheckName(name string) *Error {
	if !strings.HasPrefix(name, p.Prefix) {
		return Errorf(api.CodeForbidden, "The name %s is outside the token's prefix %s.",
			words.Quote(name), words.Quote(p.Prefix))
	}
	return nil
}

// AuthorizePrefix narrows prefix so that it matches only names that the principal may use, and
// fails if there are no such names. A protocol calls it for a prefix that is not part of
// Call.Encoded, as in a watch.
func (c *Call) AuthorizePrefix(prefix string) (string, *Error) {
	prefix = operation.Narrow(prefix, c.caller.Principal.Prefix)
	return prefix, c.AuthorizeName(prefix)
}

// Precheck checks the caller's role and the cluster version. A protocol server calls it before it
// reads the request's arguments, which neither check needs. For a route that does not go through
// Do, such as the status or the event stream, this is the only permission check.
func (c *Call) Precheck(ctx context.Context) *Error {
	if e := c.checkRole(); e != nil {
		return e
	}
	return c.RequireVersion(ctx, c.Operation.MinVersion, "")
}

func (c *Call) checkRole() *Error {
	return c.caller.Principal.CheckRole(c.Operation.RequiredRole())
}

// CheckRole returns an error if the principal's role does not include the required role, needs, or
// if its token has been revoked. Every principal passes if needs is operation.Anyone.
func (p *Principal) CheckRole(needs operation.Role) *Error {
	switch {
	case needs == operation.Anyone:
	case p.Role <= operation.Anyone:
		return NewError(CodeUnauthenticated, "")
	case p.Revoked():
		return revoked()
	case !p.Role.Includes(needs) && p.isMounted:
		return Errorf(api.CodeForbidden, "The request needs the role %s. Without a token, a request "+
			"to a mounted node has the role %s, even on loopback. To allow more, start the node with "+
			"--tokens, or with --insecure-bind if you trust every caller.", needs, p.Role).
			Advise("Add one of these flags to Options.Flags, or set Options.HTTP to a loopback address " +
				"and send the request there.")
	case !p.Role.Includes(needs):
		return Errorf(api.CodeForbidden, "The request needs the role %s, and the token has the role %s.",
			needs, p.Role)
	}
	return nil
}
