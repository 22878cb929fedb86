package bench

import (
	"context"
	"time"

	"golang.org/x/sys/unix"
)

// schedule hands out the start times of rate requests a second, from start until end, each when it
// is due and a connection is free. A late request keeps its start time, so a stall counts against
// every request that it delays. schedule closes due at the end, and returns the number of requests
// that no connection had taken by then.
func schedule(ctx context.Context, rate int, start, end time.Time, due chan<- time.Time) int {
	defer close(due)
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	interval := float64(time.Second) / float64(rate)
	for i := 0.0; ; i++ {
		at := start.Add(time.Duration(i * interval))
		if !at.Before(end) || !sleepUntil(ctx, at) {
			return 0
		}
		select {
		case due <- at:
		case <-ctx.Done():
			return int(float64(min(time.Since(at), end.Sub(at))) / interval)
		}
	}
}

// sleepUntil reports whether the time came before ctx ended. It sleeps in the kernel, because a Go
// timer is up to a millisecond late, which would count as latency.
func sleepUntil(ctx context.Context, at time.Time) bool {
	const checkEvery = 20 * time.Millisecond
	for left := time.Until(at); left > 0; left = time.Until(at) {
		if ctx.Err() != nil {
			return false
		}
		timeout := unix.NsecToTimeval(min(left, checkEvery).Nanoseconds())
		_, _ = unix.Select(0, nil, nil, nil, &timeout) // after a signal, the loop sleeps again
	}
	return true
}
