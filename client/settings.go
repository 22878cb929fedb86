package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
)

// Settings are the same on all nodes of a cluster, and change what requests do. Their names are in
// openapi.json, as max_value_bytes.
type Settings map[string]uint64

// Settings returns all settings.
func (c *Client) Settings(ctx context.Context, o ReadOptions) (all Settings, meta Meta, err error) {
	meta, err = c.read(ctx, "/v1/settings", url.Values{}, o, &all)
	return all, meta, err
}

// ChangeSettings changes those that are named, and returns all of them. If the cluster has no room
// to remember a key that the client has made, the change is sent without one: it may make room.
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
