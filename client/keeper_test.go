package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// The first renewal is sent at 10 s and confirmed at 18 s, and no other is confirmed.
func TestKeeperCountsFromSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, reply := time.Now(), time.After(18*time.Second)
		k := keeper{ttl: 40 * time.Second, lost: ErrLockLost, sent: began}
		k.renew = func(ctx context.Context, _ WriteOptions) error {
			select {
			case <-reply:
				return nil
			case <-ctx.Done():
				return &Error{Code: CodeNoAnswer, cause: ctx.Err()}
			}
		}
		held, stop := k.keep(t.Context())
		defer stop()
		<-held.Done()
		ended, expiry, cause := time.Since(began), k.expiry().Sub(began), context.Cause(held)
		if ended != 40*time.Second || expiry != 50*time.Second || !errors.Is(cause, ErrLockLost) {
			t.Error(ended, expiry, cause)
		}
	})
}

// The machine is suspended at 15 s, between two renewals. A short suspension only brings the next
// renewal forward. After a long one, the holder learns within a second that its lock is lost.
func TestKeeperCountsSuspension(t *testing.T) {
	for _, suspension := range []time.Duration{20 * time.Second, time.Hour} {
		wantLost := suspension == time.Hour
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			k := keeper{ttl: 40 * time.Second, lost: ErrLockLost, sent: began}
			k.suspended = func() time.Duration {
				if time.Since(began) < 15*time.Second {
					return 0
				}
				return suspension
			}
			k.renew = func(ctx context.Context, _ WriteOptions) error {
				if ctx.Err() != nil {
					return &Error{Code: CodeNoAnswer, cause: ctx.Err()}
				}
				return nil
			}
			held, stop := k.keep(t.Context())
			defer stop()
			<-time.After(15*time.Second + suspensionCheck)
			lost, left := errors.Is(context.Cause(held), ErrLockLost), time.Until(k.expiry())
			if lost != wantLost || lost && left > 0 || !lost && left != 39*time.Second {
				t.Errorf("after a suspension of %v: lost is %t, with %v left", suspension, lost, left)
			}
		})
	}
}

// An unknown outcome is retried with its key, and does not hide a refusal that comes after it.
func TestRetryKeepsItsKey(t *testing.T) {
	keys := ""
	err := retry(t.Context(), nil, func(o WriteOptions) error {
		e := &Error{Code: CodeNoAnswer, Outcome: OutcomeUnknown}
		if keys += o.Key + ","; len(keys) > 3 {
			e = &Error{Code: "forbidden", Status: 403, Outcome: OutcomeNotApplied}
		}
		return (&history{mayBeApplied: true}).verdict(call{write: true, key: "k"}, e)
	})
	if keys != ",k,k," || !errors.Is(err, ErrForbidden) {
		t.Error(keys, err)
	}
}
