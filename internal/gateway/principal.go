package gateway

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// Principal is the identity that a protocol has established for a caller. The zero value may only
// call public operations.
type Principal struct {
	Role   operation.Role
	Prefix string // every name that its operations touch must start with this
}

// Trusted may call everything. Nodes do not authenticate callers, so every protocol passes it.
var Trusted = Principal{Role: operation.Admin}

// authorize is the one permission check. It compares the principal with the operation's role and
// with the names that the call touches.
func (c *Call) authorize() *Error {
	p, op := c.caller.Principal, c.Operation
	if e := c.checkRole(); e != nil || p.Prefix == "" || op.Names == nil {
		return e
	}
	for _, name := range op.Names(c.Encoded) {
		if !strings.HasPrefix(name, p.Prefix) {
			return forbidden("The name %s is outside the caller's prefix %s.", words.Quote(name),
				words.Quote(p.Prefix))
		}
	}
	return nil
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
