package client

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// oneJob is a node with a single job.
type oneJob struct{ results atomic.Int32 }

func (n *oneJob) respond(r *http.Request) (*http.Response, error) {
	switch r.URL.Path {
	case "/v1/reserve":
		return told(200, `{"items":[{"stack":"jobs","lease":7,"job":7,"deliveries":1}]}`), nil
	case "/v1/txn":
		n.results.Add(1)
	}
	return told(200, `{}`), nil
}

// fail runs a worker until the job has failed with cause. It checks that the worker reports only
// that failure, which it passes to onFailure, and sends one result.
func (n *oneJob) fail(t *testing.T, cause error, onFailure func(*JobError)) {
	withHTTP(t, &http.Client{Transport: withoutHooks(n.respond)}, func(t *testing.T, c *Client) {
		drain := make(chan struct{})
		failures := 0
		o := WorkOptions{Drain: drain, JobTimeout: time.Second}
		o.OnError = func(err error) {
			e, ok := errors.AsType[*JobError](err)
			if !ok {
				t.Errorf("unexpected report: %v", err)
				return
			}
			failures++
			onFailure(e)
			close(drain)
		}
		do := func(context.Context, *Job) error { return cause }
		err := c.Work(t.Context(), []string{"jobs"}, do, o)
		if err != nil || failures != 1 || n.results.Load() != 1 {
			t.Errorf("%d failures and %d results: %v", failures, n.results.Load(), err)
		}
	})
}

func TestWorkHoldsAFailedJobUntilOnErrorReturns(t *testing.T) {
	var n oneJob
	n.fail(t, errors.New("the mail server is busy"), func(e *JobError) {
		time.Sleep(2 * DefaultLease)
		if left := time.Until(e.Job.Expiry()); left <= 0 || n.results.Load() > 0 {
			t.Errorf("the lease has %v left, and %d nacks were sent", left, n.results.Load())
		}
	})
}

// errorWithAs has an As method that panics for a nil pointer.
type errorWithAs struct{ error }

func (e *errorWithAs) As(target any) bool { return errors.As(e.error, target) }

// errorWithIs has an Is method that panics for a nil pointer, but only for one target.
type errorWithIs struct{ error }

func (e *errorWithIs) Is(target error) bool { return target == ErrReturnJob && e.error != nil }

func TestWorkSurvivesANilErrorPointer(t *testing.T) {
	var withUnwrap *os.PathError
	for _, cause := range []error{
		withUnwrap, RetryAfter(time.Second, withUnwrap), (*Error)(nil), (*errorWithAs)(nil),
		(*time.ParseError)(nil), (*errorWithIs)(nil),
	} {
		new(oneJob).fail(t, cause, func(e *JobError) {
			if e.Error() == "" || errors.Is(e, ErrLeaseLost) {
				t.Errorf("%T is reported as %q", cause, e)
			}
		})
	}
}

func TestWorkReportsAPanicFromItsFrame(t *testing.T) {
	new(oneJob).fail(t, (*os.PathError)(nil), func(e *JobError) {
		_, trace, _ := strings.Cut(e.Err.Error(), "\n")
		if !strings.HasPrefix(trace, "io/fs.(*PathError).Unwrap(") {
			t.Errorf("the error is %v", e.Err)
		}
	})
}

func TestWorkFailsAJobThatWrapsNil(t *testing.T) {
	for _, cause := range []error{GiveUp(nil), RetryAfter(time.Second, nil)} {
		new(oneJob).fail(t, cause, func(e *JobError) {
			if errors.Unwrap(e.Err) == nil {
				t.Errorf("the failure has no cause: %v", e)
			}
		})
	}
}

func TestWorkStopsWhenAResultIsForbidden(t *testing.T) {
	node := met(healthyNode, func(r *http.Request) *http.Response {
		if r.URL.Path == "/v1/txn" {
			return told(403, `{"code":"forbidden","outcome":"not_applied"}`)
		}
		return told(200, `{"items":[{"stack":"jobs","lease":7,"job":7}]}`)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		runs := 0
		err := c.Work(ctx, []string{"jobs"}, func(context.Context, *Job) error {
			runs++
			time.Sleep(time.Second)
			return nil
		}, WorkOptions{})
		if !errors.Is(err, ErrForbidden) || runs != 1 {
			t.Errorf("Work returned %v after %d jobs", err, runs)
		}
	})
}
