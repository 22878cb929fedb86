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
		ended, expiry, cause := time.Since(began), k.after(4).Sub(began), context.Cause(held)
		if ended != 40*time.Second || expiry != 50*time.Second || !errors.Is(cause, ErrLockLost) {
			t.Error(ended, expiry, cause)
		}
	})
}

// An unknown outcome is retried with its key, and does not hide a refusal that comes after it.
func TestRetryKeepsItsKey(t *testing.T) {
	keys := ""
	err := retry(t.Context(), nil, func(o WriteOptions) error {
		e := &Error{Code: CodeNoAnswer, Outcome: OutcomeUnknown}
		if keys += o.Key + ","; len(keys) > 3 {
			e = &Error{Code: "forbidden", Status: 403, Outcome: OutcomeNotApplied}
		}
		return (&attempts{doubt: true}).verdict(call{write: true, key: "k"}, e)
	})
	if keys != ",k,k," || !errors.Is(err, ErrForbidden) {
		t.Error(keys, err)
	}
}
