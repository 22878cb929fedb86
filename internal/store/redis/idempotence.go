package redis

import (
	"bytes"
	"slices"

	"github.com/drystone-store/drystone/internal/store/execution"
)

// Clients resend a command that gets no reply, so a connection must know whether a second execution
// does harm. Each row declares that, with NotIdempotent or NotIdempotentIf. The declaration never
// affects how a command is applied.
//
// A write is not idempotent if a second execution changes the data again, as with INCR, or if its
// purpose is to report the previous state, as with SETNX and GETSET. A count in the reply, as with
// SADD and DEL, does not matter. Pops, moves and scripts are not marked: their reply may be the
// only copy of a job, so an early error would do more harm than a second execution.

// MayLoseItems reports whether an operation may remove an item or a value that its client cannot
// find again without the reply. A pop does not, because the node puts its items back.
func MayLoseItems(o *execution.Operation) bool {
	kind := execution.KindOf(o)
	return !o.Read && (o.Scripted || kind == KindMove || kind == KindTakeKey)
}

// ArgumentCheck tests a command's name and arguments. Their number has been checked, but their
// content has not.
type ArgumentCheck func(a [][]byte) bool

// NotIdempotent declares that the command is never safe to execute twice. It returns c.
func (c *Command) NotIdempotent() *Command {
	return c.NotIdempotentIf(func([][]byte) bool { return true })
}

// NotIdempotentIf declares that the command is not safe to execute twice if its arguments pass the
// check. It returns c.
func (c *Command) NotIdempotentIf(check ArgumentCheck) *Command {
	c.notIdempotent = check
	return c
}

// IsUnsafeToResend reports whether the command is declared as not idempotent with these arguments,
// which begin with its name.
func (c *Command) IsUnsafeToResend(a [][]byte) bool {
	return c.notIdempotent != nil && c.notIdempotent(a)
}

// OverwritesSource returns a check of whether the argument at destination occurs again among the
// arguments from firstSource on. A second execution would then read the result of the first.
func OverwritesSource(destination, firstSource int) ArgumentCheck {
	return func(a [][]byte) bool {
		return slices.ContainsFunc(a[firstSource:], func(source []byte) bool {
			return bytes.Equal(source, a[destination])
		})
	}
}
