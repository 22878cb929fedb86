package client

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// LocalNode is a node in the same process, as package drystone has one. Operations of its service
// go straight to it, without HTTP. Retries, idempotency keys and fences stay in this package, so
// they work the same in both cases. A program that connects to a cluster does not need it.
type LocalNode interface {
	// HasOperation reports whether the service has a write, or a read, with a name.
	HasOperation(name string, write bool) bool
	// CallOperation makes one attempt, which the node must answer within timeout. If binary is true,
	// the input and the result are not JSON. It sets o.Meta unless that is nil.
	CallOperation(
		ctx context.Context, name string, input []byte, binary bool, o CallOptions,
		timeout time.Duration,
	) (result []byte, err *Error)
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

// earlyAttempt is such an attempt.
type earlyAttempt struct {
	endpoint *endpoint // nil: no attempt was made
	began    time.Time
	reply    reply
	err      *Error
}

// beginEarly returns the endpoint for an early attempt that begins now, and the time that the call
// has. The endpoint is nil if the call must take the usual way.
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

// attemptEarly returns the early attempt of a call, which it makes unless a LocalWrite has.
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
// client provides the idempotency key, and retries if that attempt fails. If it succeeds, no state
// for retries is ever built: hundreds of callers may wait at once, and their stacks compete for the
// CPU's cache.
type LocalWrite struct {
	Key     string        // the idempotency key of the first attempt
	Timeout time.Duration // within which the node must answer the first attempt

	client   *Client
	givenKey string // "": Key is the last key of slot
	slot     slot
	endpoint *endpoint // nil: the client makes the first attempt too
	began    time.Time
}

// BeginLocal begins a write with an idempotency key, or with a generated one if key is empty. It
// reports whether the caller must make the first attempt. In both cases the caller must then call
// w.Finish, once. Options.Local must be set, and w must be a zero LocalWrite.
func (c *Client) BeginLocal(ctx context.Context, w *LocalWrite, key string) (attempt bool) {
	w.client, w.givenKey, w.began = c, key, time.Now()
	e, left := c.beginEarly(ctx, w.began)
	parsed, valid := ParseKey(key)
	if e == nil || key != "" && (!valid || c.doubts.has(parsed)) {
		return false
	}
	if key == "" {
		w.slot = resting.take()
		parsed = w.slot.next()
	}
	w.Key, w.Timeout, w.endpoint = parsed, nodeTimeout(fairShare(left, 1)), e
	return true
}

// Finish takes the result or the error of the first attempt, both nil if there was none. It returns
// the write's final result, after retries as for Caller.Write. Errors are of type *Error.
func (w *LocalWrite) Finish(
	ctx context.Context, operation string, input, result []byte, err *Error,
) ([]byte, error) {
	if w.endpoint == nil || err != nil || len(result) > lightReply {
		return w.resume(ctx, operation, input, result, err)
	}
	if w.givenKey == "" {
		w.slot.stored(w.client, len(result))
		resting.put(w.slot)
	}
	return result, nil
}

// resume continues the write as an ordinary call, which takes over the first attempt.
func (w *LocalWrite) resume(
	ctx context.Context, operation string, input, firstResult []byte, firstErr *Error,
) (result []byte, err error) {
	k, _ := named(http.MethodPost, operation, nil)
	k.body, k.binary = input, true
	if w.endpoint != nil {
		k.early = &earlyAttempt{endpoint: w.endpoint, began: w.began}
		k.early.reply, k.early.err = localReply(w.endpoint.url, Meta{}, firstResult, firstErr)
		if w.givenKey == "" {
			k.slot = new(w.slot)
		}
	}
	_, err = w.client.write(ctx, k, WriteOptions{Key: w.givenKey}, &result)
	return result, err
}
