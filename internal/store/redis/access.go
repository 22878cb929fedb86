package redis

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/core/operation"
)

// Access holds the permissions of the caller's token. They apply to each command of a script.
type Access struct {
	Role   operation.Role
	Prefix string
}

// ErrReadOnly is the reply to a write by a caller that may only read.
const ErrReadOnly ReplyError = "ERR Write commands are not allowed from read-only scripts."

// PermissionError is the reply to a command that the caller's token does not allow.
type PermissionError struct{ ReplyError }

// Forbidden returns a PermissionError with a formatted message.
func Forbidden(format string, a ...any) error {
	return PermissionError{ReplyError("NOPERM " + fmt.Sprintf(format, a...))}
}

// CheckPrefix returns an error if a name is outside a token's prefix.
func CheckPrefix(name, prefix string) error {
	if !strings.HasPrefix(name, prefix) {
		return Forbidden("The name %+.128q is outside the token's prefix %+q.", name, prefix)
	}
	return nil
}
