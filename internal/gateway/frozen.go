package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
)

// FrozenUse is a purpose for which the node keeps a frozen copy of its state for a client. The
// longer such a copy is kept, the less memory it shares with the live state, so a node limits the
// number of copies.
type FrozenUse uint8

// The uses of a frozen state.
const (
	ForBackup FrozenUse = iota
	ForExport
	ForLargeReply
	ForScript // a long read-only script
	frozenUses
)

// frozenSlots holds the semaphores that limit how many frozen copies of the state exist at once.
// Each copy takes one semaphore slot. Besides the shared slots, each purpose (FrozenUse) has a slot
// of its own, so that slow clients cannot starve another purpose. For example, a token with the
// role read must not be able to prevent a backup.
type frozenSlots struct {
	own    [frozenUses]chan struct{}
	shared chan struct{}
}

func newFrozenSlots() frozenSlots {
	s := frozenSlots{shared: make(chan struct{}, shares.SharedFrozenStates)}
	for use := range s.own {
		s.own[use] = make(chan struct{}, 1)
	}
	return s
}

// HoldFrozen acquires a semaphore slot that allows the caller to keep one frozen state, and waits
// up to timeout if none is free. The caller must call release when it has dropped the state.
func (c *Call) HoldFrozen(ctx context.Context, use FrozenUse, timeout time.Duration) (
	release func(), _ *Error,
) {
	own, shared := c.gateway.frozen.own[use], c.gateway.frozen.shared
	busy := "streaming its maximum of backups, exports and large replies"
	// Long read-only scripts get no shared slot, so only one runs at a time. Besides the frozen state,
	// each uses a CPU core and up to max_script_bytes of memory.
	if use == ForScript {
		shared, busy = nil, "running 1 long read-only script"
	}
	for _, slots := range []chan struct{}{own, shared} { // take a free slot, even during a shutdown
		select {
		case slots <- struct{}{}:
			return func() { <-slots }, nil
		default:
		}
	}
	select {
	case own <- struct{}{}:
		return func() { <-own }, nil
	case shared <- struct{}{}:
		return func() { <-shared }, nil
	case <-c.gateway.draining.Done():
		return nil, c.Refusal(api.CodeDraining)
	case <-c.cancellation(ctx).Done():
	case <-time.After(timeout):
	}
	return nil, Errorf(api.CodeOverload, "This node is already %s.", busy).
		Advise("Retry when one of them has ended, or use another node.")
}
