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
	// Unwrap returns the bytes of an input that needs no JSON, and the place for the bytes of its
	// result. result is nil for all other inputs.
	Unwrap(in any) (input []byte, result *[]byte)
	// CallOperation makes one attempt, which the node must answer within timeout. binary is true for
	// an input from Unwrap.
	CallOperation(
		ctx context.Context, name string, input []byte, binary bool, o CallOptions,
		timeout time.Duration,
	) (result []byte, meta Meta, err *Error)
}

// namedWrite is like named, but leaves an input as it is if the node in this process takes it so.
func (c *Client) namedWrite(operation string, in any) (k call, unfit error) {
	if node, ok := c.http.Transport.(localNode); ok {
		if input, result := node.Unwrap(in); result != nil {
			k, _ = named(http.MethodPost, operation, nil)
			k.body, k.binaryResult = input, result
			return k, nil
		}
	}
	return named(http.MethodPost, operation, in)
}

// timerless is a context that reports a deadline, but does not end at it. It saves a timer in the
// first attempt at a node in this process, which enforces the attempt's timeout itself.
type timerless struct {
	context.Context
	deadline time.Time
}

func (t *timerless) Deadline() (time.Time, bool) { return t.deadline, true }

// limitFirst is like limit, for the first attempt of a call. If the context is a *timerless, it
// must be replaced before the call waits or retries: see withTimer.
func (c *Client) limitFirst(caller context.Context, k *call, progress *attempts) (
	context.Context, context.CancelFunc,
) {
	if c.localNodeFor(k) == nil {
		return progress.limit(caller, c.timeout+k.patience.wait)
	}
	progress.end = progress.began.Add(c.timeout)
	if deadline, ok := caller.Deadline(); ok && deadline.Before(progress.end) {
		return caller, func() {}
	}
	return &timerless{caller, progress.end}, func() {}
}

// withTimer replaces a *timerless by a context that ends at its deadline. It returns any other
// context, and its cancel function, unchanged.
func withTimer(ctx context.Context, cancel context.CancelFunc) (
	context.Context, context.CancelFunc,
) {
	if t, ok := ctx.(*timerless); ok {
		return context.WithDeadline(t.Context, t.deadline)
	}
	return ctx, cancel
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
) (r reply, err *Error) {
	o := CallOptions{WriteOptions: WriteOptions{Key: k.key}, ReadOptions: k.readOptions}
	r.body, r.Meta, err = node.CallOperation(
		ctx, k.operation(), k.body, k.binaryResult != nil, o, k.nodeTimeout(share))
	if err != nil {
		if err.Endpoint = endpoint; err.Code == CodeUnreachable {
			err = unreached(endpoint, false, http.ErrServerClosed)
		}
		return reply{}, err
	}
	r.Endpoint, r.status = endpoint, http.StatusOK
	return r, nil
}
