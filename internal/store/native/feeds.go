package native

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// This file tells a node which writes and reserves may share a log entry (host/early.go).

// pushFeeds is the operation.Description.Feeds of a push. It assumes that no unique name is taken.
func pushFeeds(command []byte) []string { return appendFedQueue(nil, command) }

// txnFeeds is the operation.Description.Feeds of a transaction. It assumes that the conditions
// hold.
func txnFeeds(command []byte) (queues []string) {
	var c Txn
	if err := codec.Decode(command[1:], &c); err != nil {
		return nil
	}
	for _, step := range c.Then {
		if step.Do == "push" && len(step.Encoded) > 0 {
			queues = appendFedQueue(queues, step.Encoded)
		}
	}
	return slices.Compact(queues)
}

// appendFedQueue appends the wait queue of an encoded push, unless that is delayed or malformed.
func appendFedQueue(queues []string, push []byte) []string {
	var c Push
	r := codec.RecordFrom(push[1:])
	c.Record(&r)
	if r.End() != nil || c.DelayMs > 0 || c.At > 0 {
		return queues
	}
	return append(queues, operation.QueueName(0, c.Stack))
}

// reserveRedelivers is the operation.Description.MayAttemptEarly of a reserve. With a limit of one
// delivery, a new job whose client has left would become a dead letter without having run.
func reserveRedelivers(command []byte) bool {
	var c Reserve
	return codec.Decode(command[1:], &c) == nil && c.MaxDeliveries != 1
}

// reserveManyRedelivers is like reserveRedelivers, for a ReserveMany.
func reserveManyRedelivers(command []byte) bool {
	var c ReserveMany
	return codec.Decode(command[1:], &c) == nil && c.Each.MaxDeliveries != 1
}
