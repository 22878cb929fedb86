package client

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// A long poll costs a round of reads, and a reserve that does not wait costs a log entry even if it
// finds nothing. So a single job is no reason to stop polling, although it fills the only slot.
func TestWorkSkipsTheLongPollAfterSeveralJobs(t *testing.T) {
	const item = `{"stack":"jobs","lease":7,"job":7,"value":"x"}`
	for count, want := range map[int][]bool{
		1: {true, true, true, true, true},
		2: {true, false, false, false, true},
	} {
		var polls []bool
		node := met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, func(r *http.Request) *http.Response {
			if r.URL.Path != "/v1/reserve" {
				return told(200, `{"succeeded":true}`)
			}
			wait := waitAsked(r)
			polls = append(polls, wait > 0)
			if len(polls) <= 3 {
				return told(200, `{"items":[`+item+strings.Repeat(","+item, count-1)+`]}`)
			}
			time.Sleep(wait)
			return told(200, `{"items":[],"empty":true}`)
		})
		inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Minute, cancel)
			err := c.Work(ctx, []string{"jobs"}, func(context.Context, *Job) error { return nil },
				WorkOptions{Concurrency: count})
			if err != nil || !slices.Equal(polls[:len(want)], want) {
				t.Errorf("with %d jobs at a time, the reserves that waited are %v: %v", count, polls, err)
			}
		})
	}
}
