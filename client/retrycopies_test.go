package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A transport has sent a long poll twice, and only its second copy was answered.
func TestForgetOutwaitsAResentLongPoll(t *testing.T) {
	resends := withoutHooks(func(r *http.Request) (*http.Response, error) {
		if r.Method == http.MethodPost {
			second, _ := r.GetBody()
			io.ReadAll(io.MultiReader(r.Body, second))
		}
		return told(200, `{}`), nil
	})
	for _, laterCopies := range []int{0, maxPendingCopies} {
		withHTTP(t, &http.Client{Transport: resends}, func(t *testing.T, c *Client) {
			began := time.Now()
			body := func(time.Duration) []byte { return []byte("{}") }
			c.do(t.Context(), keyedWrite(0).waiting(time.Minute, body))
			other := keyedWrite(1)
			other.key = "other"
			for range laterCopies {
				c.do(t.Context(), other)
			}
			if n := len(c.pendingCopies.all); n > maxPendingCopies {
				t.Errorf("the client stores %d copies", n)
			}
			if err := c.Forget(t.Context(), "k"); err != nil || time.Since(began) < time.Minute {
				t.Errorf("%d later copies: got %v after %v", laterCopies, err, time.Since(began))
			}
		})
	}
}

// breaksOnce returns an HTTP client whose first request breaks after a time, once it has been sent.
func breaksOnce(after time.Duration) *http.Client {
	var hasBroken atomic.Bool
	return &http.Client{Transport: withoutHooks(func(r *http.Request) (*http.Response, error) {
		if hasBroken.Swap(true) {
			return told(200, `{}`), nil
		}
		time.Sleep(after)
		io.ReadAll(r.Body)
		return nil, io.ErrUnexpectedEOF
	})}
}

// wantForgetToWait checks that Forget waits for a copy that has just reached its node.
func wantForgetToWait(t *testing.T, c *Client) {
	t.Helper()
	began := time.Now()
	if err := c.Forget(t.Context(), "k"); err != nil || time.Since(began) < DefaultTimeout {
		t.Errorf("got %v after %v", err, time.Since(began))
	}
}

// A fence that is applied after Forget would block the key again.
func TestForgetOutwaitsACopyOfAFence(t *testing.T) {
	withHTTP(t, breaksOnce(0), func(t *testing.T, c *Client) {
		if _, err := c.Fence(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		wantForgetToWait(t, c)
	})
}

// A proxy may pass a large write on only after its upload, and the node's timeout counts from then.
func TestForgetOutwaitsACopyFromTheEndOfItsUpload(t *testing.T) {
	withHTTP(t, breaksOnce(4*time.Second), func(t *testing.T, c *Client) {
		if _, err := c.do(t.Context(), keyedWrite(largeBodyBytes+1)); err != nil {
			t.Fatal(err)
		}
		wantForgetToWait(t, c)
	})
}

func TestLockThatFailsReleasesAPutThatBeatsItsFence(t *testing.T) {
	var isHeld atomic.Bool
	node := withoutHooks(func(r *http.Request) (*http.Response, error) {
		switch {
		case strings.HasSuffix(r.URL.Path, fenceAction):
			time.Sleep(100 * time.Millisecond)
			isHeld.Store(true)
			return told(200, `{"outcome":"applied"}`), nil
		case r.URL.Path == "/v1/txn":
			isHeld.Store(false)
			return told(200, `{}`), nil
		}
		io.ReadAll(r.Body)
		<-r.Context().Done()
		return nil, r.Context().Err()
	})
	withHTTP(t, &http.Client{Transport: node}, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := c.Lock(ctx, "migrate", LockOptions{}); err == nil || isHeld.Load() {
			t.Errorf("got %v, and the lock is held: %t", err, isHeld.Load())
		}
	})
}

func TestForgetWaitsOnlyForAPendingCopy(t *testing.T) {
	node := inTurn(succeeds, succeeds, failsWith(504, codeOutcomeUnknown, OutcomeUnknown), succeeds)
	withNodes(t, func(t *testing.T, c *Client) {
		began := time.Now()
		_, err := push(c, "answered")
		if err := errors.Join(err, c.Forget(t.Context(), "answered")); err != nil {
			t.Error(err)
		}
		wantTime(t, began, 0)

		if _, err := push(c, "retried"); err != nil {
			t.Error(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer time.AfterFunc(time.Second, cancel).Stop()
		err = c.Forget(ctx, "retried")
		isCancelled := errors.Is(err, context.Canceled) && errors.Is(err, &Error{Code: CodeCancelled})
		if !errors.Is(err, ErrNotApplied) || !isCancelled {
			t.Errorf("got %v, want a cancelled call that is not applied", err)
		}
	}, node.respond)
}
