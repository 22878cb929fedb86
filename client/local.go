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
	// CallOperation makes one attempt, which the node must answer within timeout. It sets o.Meta.
	CallOperation(
		ctx context.Context, name string, input []byte, o CallOptions, timeout time.Duration,
	) (result []byte, err *Error)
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
	o := CallOptions{WriteOptions: WriteOptions{Key: k.key}, ReadOptions: k.readOptions, Meta: &r.Meta}
	r.body, err = node.CallOperation(ctx, k.operation(), k.body, o, k.nodeTimeout(share))
	if err != nil {
		if err.Endpoint = endpoint; err.Code == CodeUnreachable {
			err = unreached(endpoint, false, http.ErrServerClosed)
		}
		return reply{}, err
	}
	r.Endpoint, r.status = endpoint, http.StatusOK
	return r, nil
}
