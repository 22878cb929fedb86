package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// The values of Fate.Outcome, besides OutcomeApplied.
const (
	// OutcomePending means that the request was received, and is not applied yet.
	OutcomePending = "pending"
	// OutcomeFenced means that the request was not applied, and never will be.
	OutcomeFenced = "fenced"
	// OutcomeForgotten means that it is no longer known whether the request was applied: the cluster
	// would have dropped its reply from the deduplication table by now.
	OutcomeForgotten = "forgotten"
	// OutcomeAbsent means that the cluster has no record of the request. It may still arrive and be
	// executed, unless you fence it.
	OutcomeAbsent = "absent"
)

// Fate is the status of a write request: its outcome, and its result if it was applied.
type Fate struct {
	Meta    `json:"-"`
	Outcome string          `json:"outcome"`
	Result  json.RawMessage `json:"result"` // the stored reply, if the request was applied
}

// Final reports whether the outcome can no longer change.
func (f *Fate) Final() bool {
	return f.Outcome == OutcomeApplied || f.Outcome == OutcomeFenced ||
		f.Outcome == OutcomeForgotten
}

// Request returns the status of a write, without changing it. id is Error.RequestID,
// Meta.RequestID, or the idempotency key. Quote a key with QuoteKey if it looks like an ID that a
// node or a session assigns, such as 1.2.3 or 1/2.
func (c *Client) Request(ctx context.Context, id string) (fate Fate, err error) {
	if err := checkID(id); err != nil {
		return fate, err
	}
	fate.Meta, err = c.read(ctx, requestPath(id), url.Values{}, ReadOptions{}, &fate)
	return fate, err
}

// Fence makes the outcome of a write final. If the write was applied, Fence returns its result.
// Otherwise the cluster records that the write must never be executed.
func (c *Client) Fence(ctx context.Context, id string) (fate Fate, err error) {
	fate.Meta, err = c.onRequest(withFreeHedge(ctx), http.MethodPost, id, fenceAction, &fate)
	return fate, err
}

// Forget removes a write's reply from the cluster's deduplication table. A retry with the same
// idempotency key is then executed as a new write.
//
// A finished call may have left an unanswered copy of the write at a node, which the cluster would
// execute again. Forget first waits until such a copy has timed out, which takes up to that call's
// wait and timeout, in addition to Options.Timeout. It fails with ErrNotApplied if ctx ends before
// that, or if the node with the copy hangs. Copies of another process or Client, of calls that are
// still running, and of calls older than the retention are not covered.
func (c *Client) Forget(ctx context.Context, id string) error {
	if err := c.outwaitCopies(ctx, id); err != nil {
		return err
	}
	_, err := c.onRequest(ctx, http.MethodDelete, id, "", nil)
	return err
}

// Settle resolves an unknown outcome. It looks up the request's status, and fences the request
// unless it is applied or fenced. The outcome is OutcomeApplied, OutcomeFenced, or, long after the
// write, OutcomeForgotten. The cluster cannot tell the age of an idempotency key that neither the
// client nor NewKey has generated. For such a key, OutcomeFenced means that the write was not
// applied within the last Client.Retention.
func (c *Client) Settle(ctx context.Context, id string) (Fate, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout) // of both
	defer cancel()
	fate, err := c.Request(ctx, id)
	if err != nil || fate.Outcome == OutcomeApplied || fate.Outcome == OutcomeFenced {
		return fate, err
	}
	return c.Fence(ctx, id)
}

const fenceAction = "/fence"

func (c *Client) onRequest(ctx context.Context, method, id, action string, out any) (Meta, error) {
	if err := checkID(id); err != nil {
		return Meta{}, err
	}
	k := call{method: method, path: requestPath(id) + action, write: true, idempotent: true, id: id}
	k.isFence = action == fenceAction
	return c.send(ctx, k, out)
}

// checkID refuses an empty name. A write without a key has one if its answer was lost.
func checkID(id string) error {
	if id != "" {
		return nil
	}
	return &Error{
		Code: codeBadRequest, Title: "Missing request ID", Outcome: OutcomeNotApplied,
		RetrySafe: true, Detail: "The request ID is empty.",
		Next: "Send writes with an idempotency key, so that you can look up their status.",
	}
}

func requestPath(id string) string { return "/v1/requests/" + segment(id) }
