package client

import (
	"context"
	"net/http"
	"testing"
	"time"
)

// An idle worker is ready at once, and not at the end of its first long poll.
func TestWorkReadyBeforeLongPoll(t *testing.T) {
	node := met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, func(r *http.Request) *http.Response {
		time.Sleep(waitAsked(r))
		return told(200, `{"items":[],"empty":true}`)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)
		began := time.Now()
		var readyAfter []time.Duration
		err := c.Work(ctx, []string{"jobs"}, func(context.Context, *Job) error { return nil },
			WorkOptions{OnReady: func() { readyAfter = append(readyAfter, time.Since(began)) }})
		if err != nil || len(readyAfter) != 1 || readyAfter[0] != 0 {
			t.Errorf("ready after %v: %v", readyAfter, err)
		}
	})
}
