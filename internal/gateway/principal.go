package gateway

import (
	"context"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// Principal is an authenticated caller; see Gateway.Authenticate. The zero value may only call
// public operations.
type Principal struct {
	// Name is the name of the caller's token, or "" if it has shown no known token. It is the scope of
	// the caller's idempotency keys, sessions and request IDs.
	Name   string
	Role   operation.Role
	Prefix string // the caller may only use object names that start with this prefix

	valid context.Context // cancelled when the token is revoked; nil without a token
}

// Trusted is the principal that may call every operation. It stands for a caller in the same
// process, and for any caller of a node that does not require tokens.
var Trusted = Principal{Role: operation.Admin}

// Principal returns the call's caller.
func (c *Call) Principal() Principal { return c.caller.Principal }

// authorize checks that the principal has the operation's role, and may use every name that the
// call touches. It first narrows a list to the principal's prefix.
func (c *Call) authorize() *Error {
	op, prefix := c.Operation, c.caller.Principal.Prefix
	if e := c.checkRole(); e != nil || prefix == "" || op.Names == nil {
		return e
	}
	if op.Narrow != nil {
		c.Encoded = op.Narrow(c.Encoded, prefix)
	}
	for _, name := range op.Names(c.Encoded) {
		if e := c.AuthorizeName(name); e != nil {
			return e
		}
	}
	return nil
}

// AuthorizeName checks that the principal may use a name. Run checks all names of a call. A
// protocol that learns a name before it has read the rest of a request may call it to refuse early.
func (c *Call) AuthorizeName(name string) *Error {
	if prefix := c.caller.Principal.Prefix; !strings.HasPrefix(name, prefix) {
		return Errorf(api.CodeForbidden, "The name %s is outside the token's prefix %s.",
			words.Quote(name), words.Quote(prefix))
	}
	return nil
}

// AuthorizePrefix narrows a prefix of names to those that the principal may use, and fails if there
// are none. A protocol calls it for a prefix that is not part of Call.Encoded, as in a watch.
func (c *Call) AuthorizePrefix(prefix string) (string, *Error) {
	prefix = operation.Narrow(prefix, c.caller.Principal.Prefix)
	return prefix, c.AuthorizeName(prefix)
}

// Precheck checks the caller's role and the cluster version. A protocol server calls it before it
// reads the request's arguments, which neither check needs. For a route that does not go through
// Run, such as the status or the event stream, this is the only permission check.
func (c *Call) Precheck(ctx context.Context) *Error {
	if e := c.checkRole(); e != nil {
		return e
	}
	return c.awaitVersion(ctx, c.Operation.MinVersion)
}

func (c *Call) checkRole() *Error {
	p, needs := &c.caller.Principal, c.Operation.RequiredRole()
	switch {
	case needs == operation.Anyone:
	case p.Role <= operation.Anyone:
		return NewError(CodeUnauthenticated, "")
	case c.Revoked():
		return revoked()
	case p.Role < needs:
		return Errorf(api.CodeForbidden, "The request needs the role %s, and the token has the role %s.",
			needs, p.Role)
	}
	return nil
}
