// Package storeapi connects the store to the gateway. It has the parts of the store's API that all
// protocols share: the error table, and the conversion of replies to errors.
package storeapi

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Application describes the store to the gateway: its errors, and how events show its commands.
var Application = gateway.Application{
	CountsMemory: true,

	Errors:        errorTable,
	ErrorsNote:    "The plain-text routes return the same errors as one line of text: `code: detail`.\n",
	FormatCommand: store.Words,
}

// Compile-time checks: the gateway must allow the store's largest reply, and the store must allow
// the longest name that the gateway accepts.
const (
	_ = uint(gateway.MaxReplyBytes - execution.MaxReplyBytes)
	_ = uint(keyspace.MaxNameBytes - gateway.MaxNameBytes)
)

// Reply decodes the store's reply to a call that has passed the gateway without an error. If the
// reply holds an error of the store, such as a missing stack, Reply also returns that error.
func Reply(c *gateway.Call) (execution.Reply, *gateway.Error) {
	reply := MustDecode(c.Result.Reply)
	if reply.Code == execution.OK {
		return reply, nil
	}
	if reply.Code == execution.TooLarge {
		c.Gateway().InvalidateValueLimit()
	}
	outcome := gateway.NotApplied
	if c.Result.Logged {
		outcome = gateway.Applied
	}
	if reply.Txn == nil {
		return reply, replyError(reply.Code, c.Operation.Type, cmp.Or(nameOf(c), reply.Name), outcome)
	}
	txn, _ := native.Operations.Write(c.Encoded).Decode(c.Encoded) // cannot fail: this node encoded it
	step := txn.(*native.Txn).Steps(reply.Txn.Held)[reply.Txn.Failed-1]
	e := replyError(reply.Code, native.Operations.Named(step.Do).Type, step.Name(), outcome)
	e.Step = int(reply.Txn.Failed)
	e.Detail = fmt.Sprintf("Step %d: %s", e.Step, e.Detail)
	return reply, e
}

// nameOf returns the name of the one stack, key or decision that a call is about, or "".
func nameOf(c *gateway.Call) string {
	if !strings.Contains(c.Operation.Route, "{name}") {
		return ""
	}
	return c.Operation.Names(c.Encoded)[0]
}

// MustDecode decodes a reply that the store on this node has just produced.
func MustDecode(encoded []byte) execution.Reply {
	reply, err := execution.DecodeReply(encoded)
	if err != nil {
		panic("storeapi: the store's own reply cannot be decoded")
	}
	return reply
}

// StoredError returns the error in a reply from the deduplication table, or nil if the request
// succeeded. The table stores only replies, so the message cannot name the stack or key.
func StoredError(reply *execution.Reply) *gateway.Error {
	if reply.Code == execution.OK {
		return nil
	}
	e := replyError(reply.Code, "", "", gateway.Applied)
	if reply.Txn != nil {
		e.Step = int(reply.Txn.Failed)
	}
	return e
}

// RevisionMismatch returns the error for a read whose precondition does not hold for a key.
func RevisionMismatch(key string) *gateway.Error {
	return replyError(execution.RevisionMismatch, "key", key, gateway.NotApplied)
}

// StackExists returns the error for a write whose precondition is that a stack does not exist.
func StackExists(stack string) *gateway.Error {
	e := replyError(execution.RevisionMismatch, "stack", stack, gateway.Applied)
	e.Detail = "The stack " + words.Quote(stack) + " already exists, and is unchanged."
	return e.Advise("Use the existing stack, or choose another name.")
}

// Compacted returns the error for a watch that starts at a change which is not in the node's watch
// history.
func Compacted(detail string) *gateway.Error { return errorTable.Error(codeCompacted, detail) }

// namedErrors are the errors about one stack, key or decision. In a format, %[1]s is the type of
// object that the operation expects, and %[2]s is the object's name.
var namedErrors = map[execution.Code]struct {
	code   api.Code
	format string
}{
	execution.NoSuchStack: {codeNoSuchStack, "There is no stack %[2]s."},
	execution.NoSuchKey:   {codeNoSuchKey, "There is no key %[2]s."},
	execution.NoSuchJob:   {codeNoSuchJob, "The stack %[2]s has no job with this unique name."},
	execution.Undecided:   {codeUndecided, "No value has been decided for %[2]s."},
	execution.WrongType:   {codeWrongType, "The name %[2]s exists, but is not a %[1]s."},
	execution.RevisionMismatch: {codeRevisionMismatch,
		"The key %[2]s does not match the precondition."},
	execution.NotANumber: {codeNotANumber, "The value of the key %[2]s is not an integer."},
	execution.Overflow:   {codeOverflow, "The value of the key %[2]s would overflow 64 bits."},
	execution.LeaseLost: {
		codeLeaseLost, "The stack %[2]s has no such lease: it has expired, or was acknowledged.",
	},
	execution.LeaseAcked: {codeLeaseLost, "The stack %[2]s has no such lease: it was acknowledged."},
}

// replyError converts an error code in the store's reply to a gateway error. A retry must get the
// same error on any node, so the result may depend only on the code and the command.
func replyError(
	code execution.Code, objectType, name string, outcome gateway.Outcome,
) *gateway.Error {
	if named, ok := namedErrors[code]; ok {
		detail := ""
		if name != "" {
			detail = fmt.Sprintf(named.format, objectType, words.Quote(name))
		}
		e := errorTable.Error(named.code, detail)
		e.Acknowledged = code == execution.LeaseAcked
		if errorTable.Allows(named.code, outcome) {
			e.Outcome = outcome
		}
		return e
	}
	switch code {
	case execution.ResultsTooLarge:
		return errorTable.Error(codeResultsTooLarge,
			"The results exceed 16 MiB in total, the limit of one transaction. No step was applied.")
	case execution.TooManyTurns:
		return errorTable.Error(codeResultsTooLarge, "The steps let more than 20,000 parked jobs, or "+
			"16 MiB of them, into their stacks. No step was applied. Send fewer steps at a time.")
	case execution.ResultsWithheld:
		return gateway.ResultsWithheld("Before cluster version 4, a transaction is applied " +
			"regardless of the size of its results.")
	case execution.TooManyValues:
		e := gateway.Errorf(api.CodeValueTooLarge, "One push may have at most %d values.",
			native.MaxValues)
		e.Next = "Send the values in several requests. No setting raises this limit."
		return e
	case execution.TooCostly, execution.OutOfRange, execution.HasLeases, execution.TooManyMembers,
		execution.Refused:
		return gateway.NewError(gateway.CodeBadRequest, "The Redis command had no effect: it was too "+
			"costly, its index or pivot was not in the list, or its list had reserved items.")
	case execution.AlreadyImported:
		return gateway.Errorf(gateway.CodeBadRequest, "This input was imported before, so a merge "+
			"would add its jobs to the stack %s a second time.", words.Quote(name)).
			Advise("To add the jobs again, restart the import (--restart, or action=restart).")
	case execution.DuplicateJob:
		return gateway.Errorf(gateway.CodeBadRequest, "The stack %s already has a unique job of the "+
			"input, or has finished it, so the merge would run that job twice.", words.Quote(name)).
			Advise("Upgrade the client and merge again, which leaves such jobs out (skip_duplicates).")
	case execution.GroupReordered:
		return gateway.Errorf(gateway.CodeBadRequest, "The stack %s already has a unique job of an "+
			"ordered group of the input, and the merge would put the group's later jobs ahead of it.",
			words.Quote(name)).
			Advise("Let the workers finish the stack's own jobs, and merge again. If those jobs do not " +
				"keep their names, remove them from the input first.")
	case execution.TooLarge:
		return gateway.NewError(api.CodeValueTooLarge, "A value exceeds the setting max_value_bytes.")
	}
	return gateway.NewError(gateway.CodeBadRequest, "The request has an invalid name, count or lease "+
		"ID, or is a transaction that reserves more than one value from the same stack.")
}
