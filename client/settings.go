package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
)

// Settings are the replicated, cluster-wide settings, by name, such as max_value_bytes. The
// cluster's openapi.json lists them.
type Settings map[string]uint64

// Settings returns all settings.
func (c *Client) Settings(ctx context.Context, o ReadOptions) (all Settings, meta Meta, err error) {
	meta, err = c.read(ctx, "/v1/settings", url.Values{}, o, &all)
	return all, meta, err
}

// ChangeSettings changes the given settings, and returns all settings. If o is zero and the
// deduplication table is full, the change is sent without an idempotency key, because it may be the
// change that raises the table's limit.
func (c *Client) ChangeSettings(ctx context.Context, change Settings, o WriteOptions) (
	all Settings, meta Meta, err error,
) {
	k := call{
		method: http.MethodPut, path: "/v1/settings", query: url.Values{}, body: marshal(change),
		contentType: "application/json", makesRoom: o == WriteOptions{},
	}
	meta, err = c.write(ctx, k, o, &all)
	var e *Error
	if k.makesRoom && errors.As(err, &e) && e.Code == codeTableFull && e.Outcome == OutcomeNotApplied {
		meta, err = c.write(ctx, k, WriteOptions{NoKey: true}, &all)
	}
	return all, meta, err
}
