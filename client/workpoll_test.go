package client

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"
)

// A long poll costs a round of reads, which a worker with a backlog saves.
func TestWorkPollsOnlyAfterFindingFewerJobsThanSlots(t *testing.T) {
	const backlog = 3
	for concurrency, want := range map[int][]bool{
		1: {true, false, false, false, true},
		8: {true, true, true, true, true},
	} {
		var polls []bool
		node := met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, func(r *http.Request) *http.Response {
			if r.URL.Path != "/v1/reserve" {
				return told(200, `{"succeeded":true}`)
			}
			wait := waitAsked(r)
			polls = append(polls, wait > 0)
			if len(polls) <= backlog {
				return told(200, `{"items":[{"stack":"jobs","lease":7,"job":7,"value":"x"}]}`)
			}
			time.Sleep(wait)
			return told(200, `{"items":[],"empty":true}`)
		})
		inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Minute, cancel)
			err := c.Work(ctx, []string{"jobs"}, func(context.Context, *Job) error { return nil },
				WorkOptions{Concurrency: concurrency})
			if err != nil || !slices.Equal(polls[:len(want)], want) {
				t.Errorf("with %d slots, the reserves that waited are %v: %v", concurrency, polls, err)
			}
		})
	}
}
