package bench

import (
	"context"
	"time"

	"golang.org/x/sys/unix"
)

// schedule paces a run at rate requests per second, from start until end. It sends each request's
// scheduled start time on due, once that time has come and a connection is free to receive it. A
// late request keeps its scheduled time, so a stall adds to the latency of every request that it
// delays. At the end, schedule closes due, and returns the number of requests that were due but
// that no connection had taken.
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

// sleepUntil sleeps until at and returns true, or returns false if ctx ends first. It sleeps in a
// system call, because a Go timer fires up to a millisecond late, which would count as latency.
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
