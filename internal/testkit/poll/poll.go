// Package poll lets a test wait for a condition instead of a duration.
package poll

import (
	"testing"
	"time"
)

// An Option changes a default of Eventually.
type Option func(*settings)

type settings struct {
	interval time.Duration
	timeout  time.Duration
	details  func() any
}

// Every sets the interval between two checks, for a condition that is expensive to check.
func Every(interval time.Duration) Option { return func(s *settings) { s.interval = interval } }

// Within sets the timeout, for a condition that may take over two minutes on a busy machine.
func Within(timeout time.Duration) Option { return func(s *settings) { s.timeout = timeout } }

// Report adds the result of details, such as a node's log, to the message of a timeout.
func Report(details func() any) Option { return func(s *settings) { s.details = details } }

// Eventually calls done every 2 ms until it returns true. After two minutes it fails the test, with
// a message that names the condition.
func Eventually(t testing.TB, condition string, done func() bool, options ...Option) {
	t.Helper()
	s := settings{
		interval: 2 * time.Millisecond, timeout: 2 * time.Minute, details: func() any { return "" },
	}
	for _, option := range options {
		option(&s)
	}
	ticker := time.NewTicker(s.interval)
	defer ticker.Stop()
	deadline := time.Now().Add(s.timeout)
	for !done() {
		if time.Now().After(deadline) {
			t.Fatalf("timed out after %v waiting for: %s\n%+v", s.timeout, condition, s.details())
		}
		<-ticker.C
	}
}

// Succeeds is like Eventually, but calls try until it returns nil. A timeout reports the last
// error.
func Succeeds(t testing.TB, condition string, try func() error, options ...Option) {
	t.Helper()
	var err error
	lastError := Report(func() any { return err })
	Eventually(t, condition, func() bool {
		err = try()
		return err == nil
	}, append([]Option{lastError}, options...)...)
}
