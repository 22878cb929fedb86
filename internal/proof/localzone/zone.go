package localzone

import (
	"testing"
	"testing/synctest"
	"time"
)

// IsParallel reports whether a test or one of its parents has called Parallel. Package testing
// shows that only through the panic of Setenv.
func IsParallel(t *testing.T) (is bool) {
	synctest.Test(t, func(t *testing.T) { // with a T of its own, which undoes Setenv when it ends
		defer func() { is = recover() != nil }()
		t.Setenv("DRYSTONETEST_SEQUENTIAL", "1")
	})
	return is
}

// Swap sets time.Local, and returns its previous value. No other test is running, but a background
// goroutine may call time.Now. Either zone gives it the right instant, so the write is hidden from
// the race detector.
//
//go:norace
//go:noinline
func Swap(zone *time.Location) (previous *time.Location) {
	previous = time.Local
	time.Local = zone
	return previous
}
