package store

import (
	"slices"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// From cluster version 5 on, a command that begins at the quota is executed, judged by its effect,
// and rolled back if it is refused. The data has two parts:
//
//   - The payload is names and values. Only a command that takes an item may add to it, and only
//     within the reserve, so that workers can drain a full queue.
//   - The overhead is revisions, deadlines and leases. It may grow until the data reaches the
//     ceiling. Past that, only a few leases can be open at a time.
//
// Because the two are judged apart, a command cannot trade overhead that it frees for payload.
//
// Reserve and ceiling are counted from Store.lowWater and not from the quota. The data may be far
// above the quota, after a large write or a change of the setting, and must still be able to drain.
//
// These constants decide what an entry does: changing one needs a cluster version.
const (
	reserveShare, minReserveBytes = 8, 16 << 10
	ceilingShare, minCeilingBytes = 4, 16 << 20
	maxLeasesAtCeiling            = 4096

	lowWaterSeed = 0x6c6f77 // "low"
)

// effect is what the quota needs to know of a command, besides the sizes before and after it.
type effect struct {
	took          bool   // it has taken an item from a stack, or acknowledged one
	pipeline      bool   // its steps are separate commands, which must not use each other's reserve
	deadStacks    uint64 // the bytes of the dead-letter stacks that it has created
	mayCreateDead bool   // it has begun a lease whose end would create a dead-letter stack
}

// payload returns Bytes without the overhead. An item counts the same whether it waits, is reserved
// or has returned.
func (s *Store) payload() uint64 {
	return s.bytes - s.overhead - uint64(s.returns)*(slotBytes+itemBytes)
}

// judges reports whether the quota may refuse a command. The most frequent commands of a worker
// never add anything, and are spared the checkpoint.
func (s *Store) judges(ctx *statemachine.Context, a operation.Argument) bool {
	if ctx.Version < api.JudgedSince || !ctx.Settings.AtQuota(s.bytes) {
		s.lowWater = 0
		return false
	}
	switch a.(type) {
	case *Pop, *PopAny, *Ack:
		return false
	}
	return true
}

// admits reports whether the quota admits the command that has changed the store since before.
func (s *Store) admits(before *Store, quota uint64) bool {
	if s.lowWater == 0 || before.bytes < s.lowWater {
		s.lowWater, s.tracked = before.bytes, true
	}
	e := &s.effect
	switch {
	case s.payload() > before.payload()+e.deadStacks: // a lease can end at any time
		return e.took && !e.pipeline && s.bytes <= s.lowWater+max(quota/reserveShare, minReserveBytes)
	case s.bytes <= s.lowWater+max(quota/ceilingShare, minCeilingBytes):
		return true
	case e.mayCreateDead:
		return false
	}
	newRows := s.overheadRows() - before.overheadRows()
	newLeases := s.leases.Len() - before.leases.Len()
	return newRows <= 0 || newRows <= newLeases && s.leases.Len() <= maxLeasesAtCeiling
}

// overheadRows counts the rows that repeat a name: one for each deadline, which a lease has too,
// and one for each item that has returned into a deque.
func (s *Store) overheadRows() int { return s.due.Len() + s.returned.Len() }

func hashOfLowWater(bytes uint64) uint64 {
	return mark(statemachine.Mix(lowWaterSeed, bytes), bytes > 0)
}

// Frees reports whether a command is accepted while a disk or a heap is full.
func (s *Store) Frees(cmd []byte) bool {
	o := WriteOf(cmd)
	return o != nil && !o.Adds(cmd)
}

// ExemptByKind reports whether cluster version 4 accepts a command at the quota. It goes by the
// kinds of the command and of its steps. The list is part of that version, and never changes.
func (s *Store) ExemptByKind(cmd []byte) bool {
	return onlyWrites(cmd, func(o *Operation) bool {
		switch KindOf(o) {
		case KindDeleteStack, KindPop, KindDeleteKey, KindReserve, KindAck, KindRequeue, kindTakeKey,
			kindPopAny, kindMove, kindTrim, kindRemove, kindDelete, kindExpire, kindFlush:
			return true
		}
		return false
	})
}

// onlyWrites reports whether a command passes a test. A Txn or an Exec passes if every write among
// its steps does, in either branch.
func onlyWrites(cmd []byte, passes func(*Operation) bool) bool {
	o := WriteOf(cmd)
	if o == nil || KindOf(o) != KindTxn && KindOf(o) != KindExec {
		return o != nil && passes(o)
	}
	fails := func(o *Operation) bool { return o == nil || !o.Read && !passes(o) }
	a, err := o.Decode(cmd)
	if err != nil {
		return false
	}
	switch c := a.(type) {
	case *Txn:
		stepFails := func(step Step) bool { return fails(Operations.Named(step.Do)) }
		return !slices.ContainsFunc(c.Then, stepFails) && !slices.ContainsFunc(c.Else, stepFails)
	case *Exec:
		return !slices.ContainsFunc(c.Steps, func(step []byte) bool { return fails(stepOf(Redis, step)) })
	}
	return false
}

// These functions refer to all declarations, so the declarations cannot name them.
func init() {
	stepsFree := func(cmd []byte) bool {
		return onlyWrites(cmd, func(o *Operation) bool { return o.Frees })
	}
	Operations.Of(Txn{}).FreesIf, Redis.Of(Exec{}).FreesIf = stepsFree, stepsFree
	for _, o := range slices.Concat(Operations.All, Redis.All) {
		o.Judged = KindOf(o) != KindPush // a push always adds, so it need not enter the log
	}
}
