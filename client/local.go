package client

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// localNode is implemented by the transport that package drystone gives to the client of a node in
// the same process. Operations of the service then go straight to the node, without HTTP. Retries,
// idempotency keys and fences stay in this package, so they work the same in both cases.
type localNode interface {
	// HasOperation reports whether the service has a write, or a read, with a name.
	HasOperation(name string, write bool) bool
	// CallOperation makes one attempt, which the node must answer within timeout. If binary is true,
	// the input and the result are not JSON. It sets o.Meta unless that is nil.
	CallOperation(
		ctx context.Context, name string, input []byte, binary bool, o CallOptions,
		timeout time.Duration,
	) (result []byte, err *Error)
	// SetBinaryWriter receives the client's writeBinary, which is not a part of the public API.
	SetBinaryWriter(write func(ctx context.Context, name, key string, input []byte) ([]byte, error))
}

// localNodeFor returns the node in this process that can serve a call directly, or nil.
func (c *Client) localNodeFor(k *call) localNode {
	node, ok := c.http.Transport.(localNode)
	if !ok || !k.byName || k.session != nil || !node.HasOperation(k.operation(), k.write) {
		return nil
	}
	return node
}

func (k *call) operation() string { return strings.TrimPrefix(k.path, "/v1/") }

// exchangeLocal is like exchange, for a node in this process.
func exchangeLocal(
	ctx context.Context, node localNode, k *call, endpoint string, share time.Duration,
) (reply, *Error) {
	var meta Meta
	o := CallOptions{WriteOptions: WriteOptions{Key: k.key}, ReadOptions: k.readOptions, Meta: &meta}
	body, err := node.CallOperation(ctx, k.operation(), k.body, k.binary, o, nodeTimeout(share))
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

// attemptEarly returns the early attempt of a call, which it makes unless writeBinary has.
func (c *Client) attemptEarly(ctx context.Context, k *call) (a earlyAttempt) {
	if k.early != nil {
		return *k.early
	}
	a.began = time.Now()
	node := c.localNodeFor(k)
	if node == nil || !k.known.IsZero() {
		return a
	}
	var share time.Duration
	if a.endpoint, share = c.beginEarly(ctx, a.began); a.endpoint == nil {
		return a
	}
	if k.repeatable() {
		share = fairShare(share, 1)
	}
	a.reply, a.err = exchangeLocal(ctx, node, k, a.endpoint.url, share)
	return a
}

// writeBinary is Caller.Write for an operation of the node in this process that takes and returns
// bytes. If the first attempt succeeds it does not even build a call, because hundreds of callers
// wait in it at once, and their stacks compete for the CPU's cache.
func (c *Client) writeBinary(ctx context.Context, name, key string, input []byte) ([]byte, error) {
	began := time.Now()
	e, left := c.beginEarly(ctx, began)
	parsed, valid := ParseKey(key)
	if e == nil || key != "" && (!valid || c.doubts.has(parsed)) {
		return c.finishBinary(ctx, name, key, input, nil, nil)
	}
	var s slot
	if key == "" {
		s = resting.take()
		parsed = s.next()
	}
	result, err := c.http.Transport.(localNode).CallOperation(
		ctx, name, input, true, Once(parsed), nodeTimeout(fairShare(left, 1)))
	if err != nil || len(result) > lightReply {
		early := &earlyAttempt{endpoint: e, began: began}
		early.reply, early.err = localReply(e.url, Meta{}, result, err)
		return c.finishBinary(ctx, name, key, input, early, new(s))
	}
	if key == "" {
		s.stored(c, len(result))
		resting.put(s)
	}
	return result, nil
}

// finishBinary continues writeBinary on the usual way. If early is not nil and key is empty, the
// attempt has used the last key of s.
func (c *Client) finishBinary(
	ctx context.Context, name, key string, input []byte, early *earlyAttempt, s *slot,
) (result []byte, err error) {
	k, _ := named(http.MethodPost, name, nil)
	k.body, k.binary, k.early = input, true, early
	if key == "" {
		k.slot = s
	}
	_, err = c.write(ctx, k, WriteOptions{Key: key}, &result)
	return result, err
}
