package client

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

const healthyNode = `{"cluster_id":"c","node_id":1,"health":"ok"}`

// endlessJobs is a node that always has job 7. It appends the results of jobs to a string.
func endlessJobs(results *string) hosts {
	return hosts{"a:1": met(healthyNode, func(r *http.Request) *http.Response {
		if r.URL.Path == "/v1/txn" {
			body, _ := io.ReadAll(r.Body)
			*results += string(body)
		}
		return told(200, `{"items":[{"stack":"jobs","lease":9,"job":7,"deliveries":2,"value":"x"}]}`)
	})}
}

// The job needs a minute, and the context ends after 10 s.
func TestWorkStopTimeout(t *testing.T) {
	const s, returned, acked = time.Second, `"count":false`, `"ack"`
	for _, test := range []struct {
		stop, drain, drainAt, want time.Duration
		result                     string
	}{
		{0, 0, time.Hour, 10 * s, returned},
		{0, 20 * s, time.Hour, 10 * s, returned},
		{20 * s, 0, time.Hour, 30 * s, returned},
		{time.Hour, 0, time.Hour, 60 * s, acked},
		{20 * s, s, time.Hour, 30 * s, returned},
		{20 * s, 0, s, 30 * s, returned},
		{20 * s, 14 * s, s, 15 * s, returned},
	} {
		var results string
		inVirtualTime(t, endlessJobs(&results), onlyA, func(t *testing.T, c *Client) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*s)
			defer cancel()
			drain, cancel := context.WithTimeout(t.Context(), test.drainAt)
			defer cancel()
			do := func(ctx context.Context, _ *Job) error {
				select {
				case <-time.After(time.Minute):
				case <-ctx.Done():
				}
				return ctx.Err()
			}
			began := time.Now()
			err := c.Work(ctx, []string{"jobs"}, do, WorkOptions{
				StopTimeout: test.stop, Drain: drain.Done(), DrainTimeout: test.drain,
				OnError: func(error) {},
			})
			if err != nil || time.Since(began) != test.want || !strings.Contains(results, test.result) ||
				strings.Count(results, "lease") != 1 {
				t.Errorf("%+v: sent %s, and returned %v after %v", test, results, err, time.Since(began))
			}
		})
	}
}

// No time passes between the end of the job and the next reserve.
func TestWorkStartsNoJobAfterDrain(t *testing.T) {
	for range 100 {
		var results string
		inVirtualTime(t, endlessJobs(&results), onlyA, func(t *testing.T, c *Client) {
			drain := make(chan struct{})
			runs := 0
			err := c.Work(t.Context(), []string{"jobs"}, func(context.Context, *Job) error {
				runs++
				if runs == 1 {
					close(drain)
				}
				return nil
			}, WorkOptions{Drain: drain})
			if err != nil || runs != 1 || strings.Contains(results, "reserve") {
				t.Errorf("%d jobs ran, with the results %s: %v", runs, results, err)
			}
		})
	}
}
