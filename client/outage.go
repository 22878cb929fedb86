package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"
)

// cleanupTimeout limits the requests with which a cancelled Work or Lock releases its jobs or its
// lock.
const cleanupTimeout = 2 * time.Second

// retry retries call, even beyond Options.Timeout, until it succeeds, fails permanently, or ctx
// ends. While the outcome of a write is unknown, it passes the same idempotency key. If report is
// not nil, it receives each error that is retried.
func retry(ctx context.Context, report func(error), call func(WriteOptions) error) error {
	var o WriteOptions
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		err := call(o)
		e, ok := errors.AsType[*Error](err)
		if !ok {
			return err
		}
		if e.outlastsOutage() {
			return cmp.Or(e.masked, e)
		}
		o.Key = ""
		if e.Outcome == OutcomeUnknown && (e.Status != http.StatusGone || e.isFromProxy) {
			o.Key = e.RequestID
		}
		backOff(ctx, 0, backoff)
		if ctx.Err() != nil {
			return err
		}
		if report != nil {
			report(cmp.Or(e.masked, e))
		}
	}
}

// minCallTimeout is long enough for a call to try three nodes, each for shortestShare.
const minCallTimeout = 3 * shortestShare

// retryWithin is like retry, but gives each call a timeout. The call then moves on from a hung node
// after a share of that timeout, however long Options.Timeout is. The timeout doubles with each
// call, in case the cluster is only slow.
func retryWithin(
	ctx context.Context, timeout time.Duration, report func(error),
	call func(context.Context, WriteOptions) error,
) error {
	timeout = max(timeout, minCallTimeout)
	return retry(ctx, report, func(o WriteOptions) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		timeout = 2 * min(timeout, time.Hour)
		return call(ctx, o)
	})
}

func invalidOptions(detail string) *Error {
	return &Error{
		Code: codeBadRequest, Title: "Invalid request", Outcome: OutcomeNotApplied, RetrySafe: true,
		Detail: detail, Next: "Fix the options of the call.",
	}
}
