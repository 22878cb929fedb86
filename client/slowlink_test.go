package client

import (
	"context"
	"errors"
	"testing"
	"time"
)

// The wait of a long poll is over once its response has begun.
func TestLongPollLeavesAResponseThatStalls(t *testing.T) {
	w := &world{rate: 1e5, valueSize: 100_000, behaviors: make([]behavior, 3), ownPool: true}
	inWorld(t, w, func(t *testing.T, c *Client) {
		time.AfterFunc(500*time.Millisecond, w.forgetConnections)
		began := time.Now()
		pop := keyedWrite(0).waiting(time.Minute, func(time.Duration) []byte { return nil })
		w.copiesOf(t.Context(), t, c, pop)
		if took := time.Since(began); took > DefaultTimeout/2 {
			t.Errorf("the call took %v", took)
		}
	})
}

// A probe would be answered on a new connection, and keep the call on the dead one.
func TestHedgingWithEmptyBudgetLeavesADeadConnection(t *testing.T) {
	w := &world{rate: 1e9, behaviors: make([]behavior, 3), ownPool: true}
	inWorld(t, w, func(t *testing.T, c *Client) {
		w.drainBudget(t, c)
		c.Close()
		w.copiesOf(t.Context(), t, c, keyedWrite(0)) // leaves a single idle connection
		time.Sleep(5 * time.Second)
		w.forgetConnections()
		w.copiesOf(t.Context(), t, c, keyedWrite(0))
	})
}

// ResponseHeaderTimeout counts from the end of an upload, and a node's timeout from its start.
func TestOwnHeaderTimeoutSparesASlowUpload(t *testing.T) {
	w := &world{rate: 1e5, behaviors: make([]behavior, 3), headerTimeout: 2 * time.Second}
	inWorld(t, w, func(t *testing.T, c *Client) {
		w.copiesOf(t.Context(), t, c, keyedWrite(400_000))
	})
}

func TestLockThatFailsIsReleasedAtADistantNode(t *testing.T) {
	w := &world{rate: 1e9, latency: 800 * time.Millisecond, behaviors: make([]behavior, 1)}
	inWorld(t, w, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(100*time.Millisecond, cancel)
		if _, err := c.Lock(ctx, "migrate", LockOptions{}); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
	if w.txns == 0 {
		t.Error("the put was applied, and no release")
	}
}

func TestForgetSucceedsLaterAtADistantNode(t *testing.T) {
	w := &world{rate: 1e9, latency: time.Second, behaviors: []behavior{losesReplies, serves}}
	inWorld(t, w, func(t *testing.T, c *Client) {
		w.copiesOf(t.Context(), t, c, keyedWrite(0))
		var err error
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			err = c.Forget(ctx, "k")
			cancel()
			time.Sleep(time.Minute)
		}
		if err != nil {
			t.Error(err)
		}
	})
}

func TestForgetIgnoresALostNodeAfterTheRetention(t *testing.T) {
	w := &world{rate: 1e9, behaviors: make([]behavior, 3), retention: 10 * time.Minute}
	inWorld(t, w, func(t *testing.T, c *Client) {
		w.set(0, freezes, 0)
		w.copiesOf(t.Context(), t, c, keyedWrite(0))
		for _, want := range []error{ErrNotApplied, nil} {
			time.Sleep(6 * time.Minute)
			if err := c.Forget(t.Context(), "k"); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}
