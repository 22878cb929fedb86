package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A node asks for a pause that is nearly as long as the time of the next call.
func TestNoAttemptInTime(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	n := newNode(t, says(429, `{"code":"overload","outcome":"not_applied"}`,
		"Content-Type", "application/problem+json", "Retry-After", "1"))
	c := newClient(t, time.Second, n.URL)
	for range 2 {
		if _, err := push(c, ""); !errors.Is(err, ErrNotApplied) {
			t.Errorf("%v", err)
		}
	}
}

// The error of a write without a key has the id of the attempt that may have taken effect, not of
// one that was refused.
func TestNameOfTheDoubt(t *testing.T) { overPipes(t, testNameOfTheDoubt) }

func testNameOfTheDoubt(t *testing.T) {
	refuses, silent := newNode(t, fails(503, "draining", "not_applied")), newNode(t, hangs)
	c := newClient(t, 600*time.Millisecond, refuses.URL, silent.URL)
	_, err := c.Push(context.Background(), "s", [][]byte{[]byte("x")},
		PushOptions{WriteOptions: WriteOptions{NoKey: true}})
	var e *Error
	if !errors.Is(err, ErrUnknown) || !errors.As(err, &e) || e.RequestID != "" {
		t.Errorf("%v", err)
	}
}

// A write may have been applied in one call and be refused when another call repeats it. Its
// outcome stays unknown.
func TestDoubtOutlivesItsCall(t *testing.T) { overPipes(t, testDoubtOutlivesItsCall) }

func testDoubtOutlivesItsCall(t *testing.T) {
	n := newNode(t, breaks, fails(503, "no_leader", "not_applied"))
	c := newClient(t, 300*time.Millisecond, n.URL)
	for range 2 {
		if _, err := push(c, "key"); !errors.Is(err, ErrUnknown) {
			t.Errorf("%v", err)
		}
	}
	n.steps = []step{pushed, fails(503, "no_leader", "not_applied")}
	if _, err := push(c, "key"); err != nil {
		t.Error(err)
	}
	if _, err := push(c, "key"); !errors.Is(err, ErrNotApplied) {
		t.Errorf("answered since: %v", err)
	}
}

// A write is not repeated when the cluster may soon forget its key: it might be executed again.
func TestDoubtAtTheEndOfItsTime(t *testing.T) {
	var d unresolvedKeys
	soon, past := time.Now().Add(shortestAttempt/2), time.Now().Add(-time.Second)
	later := time.Now().Add(time.Hour)
	d.keep("later", &Error{known: later})
	d.keep("past", &Error{known: past})
	n := newNode(t, pushed)
	c := newClient(t, time.Second, n.URL)
	c.unresolvedKeys.keep("soon", &Error{known: soon})
	if _, err := push(c, "soon"); !errors.Is(err, ErrUnknown) || len(n.requests()) != 0 {
		t.Errorf("%v, after %d requests", err, len(n.requests()))
	}
	if known, mayBeApplied := d.take("later"); !mayBeApplied || known != later {
		t.Error("it is forgotten")
	}
	if _, mayBeApplied := d.take("past"); mayBeApplied {
		t.Error("a key past its time is in doubt")
	}
	for range 2 * maxUnresolvedKeys {
		d.keep(NewKey(), &Error{})
	}
	if len(d.keys) != maxUnresolvedKeys {
		t.Errorf("it remembers %d", len(d.keys))
	}
}
