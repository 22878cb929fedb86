package client

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// LocalNode is a node in the same process, such as one that package drystone runs. Operations of
// its service go straight to it, without HTTP. Retries, idempotency keys and fences stay in this
// package, so they work the same with and without HTTP. A program that connects to a cluster does
// not need a LocalNode.
type LocalNode interface {
	// HasOperation reports whether the service has a write operation with this name or, if write is
	// false, a read operation.
	HasOperation(name string, write bool) bool
	// CallOperation makes one attempt, which the node must answer within timeout. If binary is true,
	// the input and the result are not JSON. It sets o.Meta unless that is nil.
	CallOperation(
		ctx context.Context, name string, input []byte, binary bool, o CallOptions,
		timeout time.Duration,
	) (result []byte, err *Error)
}

// localStatus is an optional part of a LocalNode.
type localStatus interface {
	// HasStopped reports whether the node was closed, or has stopped by itself.
	HasStopped() bool
	// IsRaisingVersion reports whether the cluster may be about to raise its version.
	IsRaisingVersion() bool
}

// localHasStopped reports whether the client has a node in this process that serves no more calls.
func (c *Client) localHasStopped() bool {
	node, ok := c.local.(localStatus)
	return ok && node.HasStopped()
}

// awaitsUpgrade reports whether to retry a call that was refused with needs_upgrade. It allows
// retries for upgradeTimeout. With a node in this process, that time starts again while the node
// reports that the version is being raised: a slow machine may take any time to raise it.
func (c *Client) awaitsUpgrade(h *history) bool {
	node, isLocal := c.local.(localStatus)
	if !isLocal {
		return time.Since(h.began) <= upgradeTimeout
	}
	if h.upgradeWaitBegan.IsZero() || node.IsRaisingVersion() {
		h.upgradeWaitBegan = time.Now()
	}
	return time.Since(h.upgradeWaitBegan) <= upgradeTimeout
}

// limit returns a context that ends after timeout, or when the caller's context ends. With a node
// in this process, the caller's deadline, if there is one, replaces the timeout.
func (c *Client) limit(caller context.Context, h *history, timeout time.Duration) (
	context.Context, context.CancelFunc,
) {
	if _, hasDeadline := caller.Deadline(); hasDeadline && c.local != nil {
		return caller, func() {}
	}
	return h.limit(caller, timeout)
}

// maxAttempt returns the longest timeout for one attempt. Over HTTP there is no limit. At a node in
// this process, the limit applies however distant the call's deadline is. The cluster rejects a
// write once its attempt has timed out. So the limit keeps an abandoned attempt from being applied
// after the idempotency key of its retry has expired.
func (c *Client) maxAttempt(k *call) time.Duration {
	switch {
	case c.local == nil:
		return unlimited
	case k.waits:
		return waitPart
	}
	return c.timeout
}

// isLocal reports whether the node in this process can serve a call directly.
func (c *Client) isLocal(k *call) bool {
	return c.local != nil && k.byName && k.session == nil &&
		c.local.HasOperation(k.operation(), k.write)
}

func (k *call) operation() string { return strings.TrimPrefix(k.path, "/v1/") }

// exchangeLocal is like exchange, for a node in this process.
func (c *Client) exchangeLocal(
	ctx context.Context, k *call, endpoint string, share time.Duration,
) (reply, *Error) {
	var meta Meta
	o := CallOptions{WriteOptions: WriteOptions{Key: k.key}, ReadOptions: k.readOptions, Meta: &meta}
	body, err := c.local.CallOperation(ctx, k.operation(), k.body, k.binary, o, nodeTimeout(share))
	return localReply(endpoint, meta, body, err)
}

func localReply(endpoint string, meta Meta, body []byte, err *Error) (reply, *Error) {
	if err != nil {
		if err.Endpoint = endpoint; err.Code == CodeUnreachable {
			err = unreached(endpoint, false, http.ErrServerClosed)
		}
		return reply{}, err
	}
	meta.Endpoint, meta.status = endpoint, http.StatusOK
	return reply{Meta: meta, body: body}, nil
}

// The first attempt at a node in this process nearly always succeeds, and the node enforces its
// timeout. So it is made before the timer and the other state for retries are set up. Client.do
// takes over its result, as if it had made the attempt itself.

// earlyAttempt is a first attempt at a node in this process, made before the state for retries
// exists.
type earlyAttempt struct {
	endpoint *endpoint // nil: no attempt was made
	began    time.Time
	reply    reply
	err      *Error
}

// beginEarly returns the endpoint for an early attempt that begins now, and the time left for the
// call. The endpoint is nil if the call cannot make an early attempt.
func (c *Client) beginEarly(ctx context.Context, now time.Time) (*endpoint, time.Duration) {
	if ctx.Err() != nil {
		return nil, 0
	}
	left := c.timeout
	if deadline, ok := ctx.Deadline(); ok {
		left = min(left, deadline.Sub(now))
	}
	return c.pool.soleMember(now), left
}

// attemptEarly makes the early attempt of a call, if possible, and returns it. If a LocalWrite has
// already made that attempt, attemptEarly just returns it.
func (c *Client) attemptEarly(ctx context.Context, k *call) (a earlyAttempt) {
	if k.early != nil {
		return *k.early
	}
	a.began = time.Now()
	if !c.isLocal(k) || !k.known.IsZero() {
		return a
	}
	var share time.Duration
	if a.endpoint, share = c.beginEarly(ctx, a.began); a.endpoint == nil {
		return a
	}
	if k.repeatable() {
		share = fairShare(share, 1)
	}
	a.reply, a.err = c.exchangeLocal(ctx, k, a.endpoint.url, share)
	return a
}

// LocalWrite is a write of bytes whose first attempt the caller makes itself, at Options.Local. The
// client retries if that attempt fails. If it succeeds, no state for retries is ever built.
//
// Unless the caller has an idempotency key, the first attempt has none, so the cluster stores no
// reply for it. If its outcome is unknown, its request ID becomes the key of the retries.
type LocalWrite struct {
	Key     string        // the idempotency key of the first attempt, or ""
	Timeout time.Duration // the time within which the node must answer the first attempt

	client   *Client
	givenKey string
	endpoint *endpoint // nil if the caller does not make the first attempt
	began    time.Time
}

// BeginLocal begins a write at the time now, with an idempotency key unless that is empty. It
// reports whether the caller must make the first attempt. In both cases the caller must then call
// w.Finish, once. Options.Local must be set, and w must be a zero LocalWrite.
func (c *Client) BeginLocal(ctx context.Context, w *LocalWrite, key string, now time.Time) bool {
	w.client, w.givenKey, w.began = c, key, now
	e, left := c.beginEarly(ctx, now)
	parsed, valid := ParseKey(key)
	if e == nil || key != "" && (!valid || c.unresolvedKeys.has(parsed)) {
		return false
	}
	w.Key, w.Timeout, w.endpoint = parsed, nodeTimeout(fairShare(left, 1)), e
	return true
}

// Finish takes the result or the error of the first attempt, both nil if there was none. It returns
// the write's final result, after retries as for Caller.Write. Errors are of type *Error.
func (w *LocalWrite) Finish(
	ctx context.Context, operation string, input, result []byte, err *Error,
) ([]byte, error) {
	if w.endpoint == nil || err != nil {
		return w.resume(ctx, operation, input, err)
	}
	return result, nil
}

// resume continues the write as an ordinary call, which takes over the first attempt.
func (w *LocalWrite) resume(ctx context.Context, operation string, input []byte, first *Error) (
	result []byte, err error,
) {
	k, _ := named(http.MethodPost, operation, nil)
	k.body, k.binary = input, true
	o := WriteOptions{Key: w.givenKey}
	if w.endpoint != nil {
		k.early = &earlyAttempt{endpoint: w.endpoint, began: w.began}
		_, k.early.err = localReply(w.endpoint.url, Meta{}, nil, first)
		if o.Key == "" && first.Outcome == OutcomeUnknown {
			// A retry is safe only if the node has returned a request ID to use as its key.
			if k.ownKey, o.NoKey = first.RetrySafe, !first.RetrySafe; k.ownKey {
				o.Key = first.RequestID
			}
		}
	}
	_, err = w.client.write(ctx, k, o, &result)
	return result, err
}
