package store

import (
	"slices"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// isRedisCommand reports whether an encoded command or query follows the rules of Redis.
func isRedisCommand(encoded []byte) bool {
	return len(encoded) > 0 && encoded[0]&execution.RedisBit != 0
}

// withoutGuard implements statemachine.Deduplication.WithoutGuard.
func withoutGuard(command []byte) []byte {
	if isRedisCommand(command) {
		return dispatch.WithoutGuard(command)
	}
	return native.WithoutWorker(command)
}

// setOf returns the operations of the protocol to which an encoded command or query belongs.
func setOf(encoded []byte) *execution.Set {
	if isRedisCommand(encoded) {
		return dispatch.Operations
	}
	if len(encoded) > 0 && execution.Kind(encoded[0]) == importer.Kind {
		return importer.Operations
	}
	return native.Operations
}

// Only Redis has a read of the sizes of several stacks.
func init() {
	native.Operations.Of(native.ReserveMany{}).Probe = dispatch.Operations.Of(redis.PopAny{}).Probe
}

// WriteOf returns the operation of an encoded command of either protocol, or nil.
func WriteOf(command []byte) *execution.Operation {
	if set := setOf(command); set != dispatch.Operations {
		return set.Write(command)
	}
	return dispatch.WriteOf(command)
}

// ReadOf returns the operation of an encoded query of either protocol, or nil.
func ReadOf(query []byte) *execution.Operation { return setOf(query).Read(query) }

// OfKind returns the operation that gives replies of a kind, or nil. It prefers that of HTTP.
func OfKind(kind execution.Kind) *execution.Operation {
	if o := WriteOf([]byte{byte(kind)}); o != nil {
		return o
	}
	return dispatch.StepOf([]byte{byte(kind) | execution.RedisBit})
}

// Understands reports whether this version has the command, and all that a transaction does; one
// that no version has is answered BadRequest.
func (s *Store) Understands(cmd []byte) bool {
	if len(cmd) == 0 || cmd[0] == 0 || setOf(cmd) == dispatch.Operations {
		return setOf(cmd).Knows(cmd)
	}
	if execution.Kind(cmd[0]) != native.KindTxn {
		return WriteOf(cmd) != nil // the kinds of HTTP have gaps
	}
	c, err := native.DecodeCommand(cmd)
	if err != nil {
		return true
	}
	txn := c.(native.Txn)
	unknown := func(step native.Step) bool { return native.Operations.Named(step.Do) == nil }
	return !slices.ContainsFunc(txn.Then, unknown) && !slices.ContainsFunc(txn.Else, unknown)
}

// Recognizes reports whether cmd is a command of the store.
func (s *Store) Recognizes(cmd []byte) bool {
	_, err := WriteOf(cmd).Decode(cmd)
	return err == nil
}
