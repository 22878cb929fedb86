package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/suspension"
)

// MinTTL is the shortest lease of Work, and the shortest TTL of Lock. To outlast a failover, either
// needs a few seconds.
const MinTTL = 100 * time.Millisecond

// suspensionCheck is how often a waiting keeper checks whether the machine has been suspended.
const suspensionCheck = time.Second

var suspensionMeter = sync.OnceValue(suspension.NewMeter)

// timeSuspended returns how long the machine has been suspended since the first call.
func timeSuspended() time.Duration { return suspensionMeter().CachedTotal() }

// continuousNow returns the time on a clock that keeps running while the machine is suspended, as
// the cluster's clock does. Go's monotonic clock and its timers stop during a suspension.
func continuousNow() time.Time { return time.Now().Add(timeSuspended()) }

// keeper renews a lease or a lock, and cancels a context before it can expire.
//
// The cluster counts the TTL from when it executes a request. The client knows only that this was
// after it first sent the request, so it counts from then. It renews after a quarter of the TTL,
// and gives up after three quarters. The last quarter is the holder's time to stop.
type keeper struct {
	ttl   time.Duration
	renew func(context.Context, WriteOptions) error
	lost  error // ErrLeaseLost or ErrLockLost

	suspended func() time.Duration // replaces timeSuspended in tests; may be nil

	mu   sync.Mutex
	sent time.Time // when the last confirmed request was sent, by continuousNow
}

// renewalTime returns when the next renewal is due.
func (k *keeper) renewalTime() time.Time { return k.after(1) }

// renewalDeadline returns when the keeper gives up unless a renewal is confirmed.
func (k *keeper) renewalDeadline() time.Time { return k.after(3) }

// expiry returns the earliest time at which the cluster can end the lease or the lock.
func (k *keeper) expiry() time.Time { return k.after(4) }

// after returns the time on Go's monotonic clock at which the given number of quarters of the TTL
// have passed since k.sent. If the machine was suspended, that time is earlier.
func (k *keeper) after(quarters time.Duration) time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.sent.Add(k.ttl/4*quarters - k.timeSuspended())
}

func (k *keeper) timeSuspended() time.Duration {
	if k.suspended != nil {
		return k.suspended()
	}
	return timeSuspended()
}

// renewBy retries one renewal until a deadline.
func (k *keeper) renewBy(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(withFreeHedge(ctx), deadline)
	defer cancel()
	return retry(ctx, nil, func(WriteOptions) error {
		// Each try uses a new idempotency key, so that the TTL can be counted from this try. It is
		// harmless if an earlier try is applied too.
		sent := time.Now().Add(k.timeSuspended())
		err := k.renew(ctx, WriteOptions{})
		if err == nil {
			k.mu.Lock()
			k.sent = sent
			k.mu.Unlock()
		}
		return err
	})
}

// confirm renews the lease or lock before the work begins, if a renewal is already due. After a
// long poll or a replayed reply, the client cannot tell how much of the TTL is left, if any.
func (k *keeper) confirm(ctx context.Context, report func(error)) error {
	if time.Now().Before(k.renewalTime()) {
		return nil
	}
	for {
		err := k.renewBy(ctx, time.Now().Add(k.ttl/2))
		switch {
		case err == nil && time.Now().Before(k.after(2)):
			return nil
		case err == nil: // renewed, but half the TTL has passed, as after a pause: renew again
		case !isTransient(err) || ctx.Err() != nil:
			return err
		case report != nil:
			report(err)
		}
	}
}

// keep renews the lease or lock until stop is called, even after parent has ended, because the
// holder may still be working. The context held is cancelled if a renewal fails. Work that ends
// within a second, and before the first renewal, costs a timer and no goroutine.
func (k *keeper) keep(parent context.Context) (held context.Context, stop func()) {
	held, cancel := context.WithCancelCause(parent)
	renewing, stopRenewing := context.WithCancel(context.WithoutCancel(parent))
	done := make(chan struct{})
	first := time.AfterFunc(min(time.Until(k.renewalTime()), suspensionCheck), func() {
		defer close(done)
		cancel(k.renewUntilLost(renewing))
	})
	return held, func() {
		cancel(nil)
		if stopRenewing(); !first.Stop() {
			<-done
		}
	}
}

func (k *keeper) renewUntilLost(ctx context.Context) error {
	for k.awaitRenewal(ctx) {
		switch err := k.renewBy(ctx, k.renewalDeadline()); {
		case isTransient(err):
			return fmt.Errorf("%w: the cluster did not confirm a renewal in time", k.lost)
		case err == k.lost:
			return fmt.Errorf("%w: its key has expired, or was deleted or overwritten", k.lost)
		case err != nil:
			return fmt.Errorf("%w: %w", k.lost, err)
		}
	}
	return nil
}

// awaitRenewal waits until a renewal is due. It returns false if ctx ends first.
func (k *keeper) awaitRenewal(ctx context.Context) bool {
	for left := time.Until(k.renewalTime()); left > 0; left = time.Until(k.renewalTime()) {
		if !ctxtime.Sleep(ctx, min(left, suspensionCheck)) {
			return false
		}
	}
	return true
}
