package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Each row has a part of the worker's first reserve, or "" if the options are invalid. Repeat takes
// the same options.
func TestWorkOptions(t *testing.T) {
	for _, x := range []struct {
		stacks int
		o      WorkOptions
		want   string
	}{
		{1, WorkOptions{}, `"max_deliveries":20,"backoff_ms":1000,"max_backoff_ms":600000}`},
		{1, WorkOptions{MaxDeliveries: -1, Backoff: -1}, `"lease_ms":30000}`},
		{1, WorkOptions{Backoff: time.Hour}, `"backoff_ms":3600000,"max_backoff_ms":3600000}`},
		{1, WorkOptions{Lease: MinTTL}, `"lease_ms":100,`},
		{1, WorkOptions{Lease: MinTTL - 1}, ""},
		{1, WorkOptions{Concurrency: MaxConcurrency}, `"count":1,`},
		{1, WorkOptions{Concurrency: MaxConcurrency + 1}, ""},
		{1, WorkOptions{Concurrency: -1}, ""},
		{1, WorkOptions{MaxBackoff: -1}, ""},
		{1, WorkOptions{JobTimeout: -1}, ""},
		{1, WorkOptions{DrainTimeout: -1}, ""},
		{1, WorkOptions{StopTimeout: -1}, ""},
		{MaxReserveStacks, WorkOptions{}, `"count":1,`},
		{MaxReserveStacks + 1, WorkOptions{}, ""},
		{0, WorkOptions{}, ""},
	} {
		var reserve []byte
		node := met(healthyNode, func(r *http.Request) *http.Response {
			reserve, _ = io.ReadAll(r.Body)
			return told(403, `{"code":"forbidden","outcome":"not_applied"}`)
		})
		inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
			x.o.OnReady = func() {} // so that the first reserve does not wait
			do := func(context.Context, *Job) error { return nil }
			err := c.Work(t.Context(), make([]string, x.stacks), do, x.o)
			if x.want == "" && x.stacks == 1 {
				run := func(context.Context, time.Time, *Job) error { return nil }
				err = errors.Join(err, c.Repeat(t.Context(), "a", Every(time.Hour), run, x.o))
			}
			if !errors.Is(err, ErrNotApplied) || (x.want == "") != (reserve == nil) ||
				!strings.Contains(string(reserve), x.want) {
				t.Errorf("%d stacks and %+v: sent %s, and returned %v", x.stacks, x.o, reserve, err)
			}
		})
	}
}
