package gateway

import (
	"context"
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// Principal is the identity that a protocol has established for a caller. The zero value may only
// call public operations.
type Principal struct {
	Role   operation.Role
	Prefix string // the caller may only use object names that start with this prefix
}

// Trusted is the principal that may call every operation. Nodes do not authenticate callers, so
// every protocol uses it for all of them.
var Trusted = Principal{Role: operation.Admin}

// authorize checks that the principal has the operation's role, and may use every name that the
// call touches.
func (c *Call) authorize() *Error {
	op := c.Operation
	if e := c.checkRole(); e != nil || c.caller.Principal.Prefix == "" || op.Names == nil {
		return e
	}
	for _, name := range op.Names(c.Encoded) {
		if e := c.AuthorizeName(name); e != nil {
			return e
		}
	}
	return nil
}

// AuthorizeName checks that the principal may use a name, or a prefix of names. A protocol calls it
// for a name that is not part of Call.Encoded, such as the prefix of a watch.
func (c *Call) AuthorizeName(name string) *Error {
	if prefix := c.caller.Principal.Prefix; !strings.HasPrefix(name, prefix) {
		return forbidden("The name %s is outside the caller's prefix %s.", words.Quote(name),
			words.Quote(prefix))
	}
	return nil
}

// Precheck checks the caller's role and the cluster version. A protocol server calls it before it
// parses the request's arguments, which neither check needs. For a route that does not go through
// Run, such as the status or the event stream, this is the only permission check.
func (c *Call) Precheck(ctx context.Context) *Error {
	if e := c.checkRole(); e != nil {
		return e
	}
	return c.awaitVersion(ctx, c.Operation.MinVersion)
}

func (c *Call) checkRole() *Error {
	has, needs := max(operation.Anyone, c.caller.Principal.Role), c.Operation.RequiredRole()
	if has < needs {
		return forbidden("The operation needs the role %s, and the caller has the role %s.", needs, has)
	}
	return nil
}

func forbidden(format string, args ...any) *Error {
	return &Error{
		Code: "forbidden", Status: 403, Title: "Permission denied", Detail: fmt.Sprintf(format, args...),
		Outcome: NotApplied, RetrySafe: true, Next: "Use credentials that allow this operation.",
	}
}
