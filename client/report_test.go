package client

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// logOf returns the lines that a function makes a client log.
func logOf(t *testing.T, h hosts, do func(context.Context, *Client)) string {
	var lines strings.Builder
	o := onlyA
	o.Timeout = time.Second
	o.Logger = slog.New(slog.NewTextHandler(&lines, nil))
	inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithTimeout(t.Context(), 28*time.Second)
		defer cancel()
		do(ctx, c)
	})
	return lines.String()
}

func TestLoggerGetsWhatACallOutlives(t *testing.T) {
	work := func(ctx context.Context, c *Client, onError func(error)) {
		fail := func(context.Context, *Job) error {
			time.Sleep(9 * time.Second)
			return RetryAfter(0, nil)
		}
		_ = c.Work(ctx, []string{"jobs"}, fail, WorkOptions{OnError: onError})
	}
	lock := func(ctx context.Context, c *Client, onError func(error)) {
		_, _ = c.Lock(ctx, "migrate", LockOptions{OnError: onError})
	}
	down := hosts{"a:1": silent}
	for _, test := range []struct {
		hosts      hosts
		call       func(context.Context, *Client, func(error))
		attributes string
		lines      int
	}{
		{endlessJobs(new(string)), work, "stack=jobs job=7 delivery=2 error=", 3},
		{down, work, "stack=jobs error=", 2},
		{down, lock, "lock=migrate error=", 3},
	} {
		got := logOf(t, test.hosts, func(ctx context.Context, c *Client) { test.call(ctx, c, nil) })
		if strings.Count(got, test.attributes) != test.lines {
			t.Errorf("want %d lines with %s in:\n%s", test.lines, test.attributes, got)
		}
		ignore := func(error) {}
		got = logOf(t, test.hosts, func(ctx context.Context, c *Client) { test.call(ctx, c, ignore) })
		if got != "" {
			t.Errorf("despite OnError, the log has:\n%s", got)
		}
	}
}
