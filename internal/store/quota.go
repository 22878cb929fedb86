package store

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// neverAddsData reports whether a command skips the quota check (keyspace/quota.go). The list
// includes Return, because putting popped items back only restores old data. The quota check
// updates replicated state, so a change of this list needs a new cluster version.
func neverAddsData(a operation.Argument) bool {
	switch a.(type) {
	case *native.Pop, *redis.PopAny, *native.Ack, *native.Cancel, *redis.DeleteMembers,
		*redis.PopMembers, *redis.Return:
		return true
	}
	return false
}

// Frees reports whether a command is accepted while a disk or a heap is full.
func (s *Store) Frees(cmd []byte) bool {
	o := WriteOf(cmd)
	return o != nil && !o.Adds(cmd)
}

// ExemptByKind reports whether cluster version 4 accepts a command at the quota. It considers only
// the kind of the command, or the kinds of a transaction's steps. The list of kinds is part of that
// version, and never changes.
func (s *Store) ExemptByKind(cmd []byte) bool {
	return allWritesPass(cmd, func(o *execution.Operation) bool {
		switch execution.KindOf(o) {
		case native.KindDeleteStack, native.KindPop, native.KindDeleteKey, native.KindReserve,
			native.KindAck, native.KindRequeue, redis.KindTakeKey,
			redis.KindPopAny, redis.KindMove, redis.KindTrim, redis.KindRemove, redis.KindDelete,
			redis.KindExpire, redis.KindFlush:
			return true
		}
		return false
	})
}

// allWritesPass reports whether passes returns true for the operation of cmd. If cmd is a
// transaction, passes must return true for every step that writes. In an HTTP transaction, that
// includes both Then and Else.
func allWritesPass(cmd []byte, passes func(*execution.Operation) bool) bool {
	o := WriteOf(cmd)
	if o == nil || execution.KindOf(o) != native.KindTxn && execution.KindOf(o) != redis.KindExec {
		return o != nil && passes(o)
	}
	fails := func(o *execution.Operation) bool { return o == nil || !o.Read && !passes(o) }
	a, err := o.Decode(cmd)
	if err != nil {
		return false
	}
	switch c := a.(type) {
	case *native.Txn:
		stepFails := func(step native.Step) bool { return fails(native.Operations.Named(step.Do)) }
		return !slices.ContainsFunc(c.Then, stepFails) && !slices.ContainsFunc(c.Else, stepFails)
	case *dispatch.Exec:
		return !slices.ContainsFunc(c.Steps, func(step []byte) bool {
			return fails(dispatch.StepOf(step))
		})
	}
	return false
}

// init sets the fields of operations that concern the quota. FreesIf refers to the table of all
// operations, so setting it in their declarations would be an initialization cycle.
func init() {
	addsNoData := func(cmd []byte) bool {
		return allWritesPass(cmd, func(o *execution.Operation) bool { return o.Frees })
	}
	native.Operations.Of(native.Txn{}).FreesIf = addsNoData
	dispatch.Operations.Of(dispatch.Exec{}).FreesIf = addsNoData
	for _, o := range slices.Concat(native.Operations.All, dispatch.Operations.All) {
		// A judged write enters the log even at the quota, and the store decides whether to refuse it. A
		// push always adds data, so its node can refuse it before it enters the log.
		o.Judged = execution.KindOf(o) != native.KindPush
	}
}
