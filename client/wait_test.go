package client

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"time"
)

// A pop asks each node to wait for the rest of its wait. On top of that, the answer has the usual
// time.
func TestPopWaits(t *testing.T) {
	t.Parallel()
	popped := says(200, `{"values":["1"],"empty":false,"size":0,"index":7}`)
	const timeout = 2 * time.Second
	for name, c := range map[string]struct {
		wait, deadline time.Duration // of the context; 0: none
		steps          []step
		most           time.Duration // the longest wait that the first node may be asked for
	}{
		"for long":              {time.Hour, 0, []step{popped}, waitPart},
		"when a node leaves it": {time.Hour, 0, []step{breaks, popped}, waitPart},
		"when a node stops": {
			time.Hour, 0, []step{fails(503, "draining", "not_applied"), popped}, waitPart,
		},
		"as its context lets it": {time.Hour, 4 * time.Second, []step{popped}, 3 * time.Second},
		"hardly":                 {time.Hour, time.Second, []step{popped}, 500 * time.Millisecond},
		"not at all":             {0, 0, []step{popped}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, c.steps...)
			cl := newClient(t, timeout, n.URL)
			ctx := context.Background()
			if c.deadline > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, c.deadline)
				defer cancel()
			}
			got, err := cl.Pop(ctx, "a", PopOptions{Count: 2, Wait: c.wait})
			if err != nil || len(got.Values) != 1 || string(got.Values[0]) != "1" {
				t.Fatalf("%+v, %v", got, err)
			}
			if len(n.requests()) != len(c.steps) {
				t.Fatalf("%d requests", len(n.requests()))
			}
			oneKey(t, n.requests())
			most := c.most
			for _, r := range n.requests() {
				var body struct {
					Count  int
					WaitMs int64 `json:"wait_ms"`
				}
				if err := json.Unmarshal([]byte(r.body), &body); err != nil || body.Count != 2 {
					t.Fatalf("%s: %v", r.body, err)
				}
				wait := time.Duration(body.WaitMs) * time.Millisecond
				if wait > most || wait < most/2 {
					t.Errorf("it waits for %v, of %v", wait, most)
				}
				most = wait
				if d, err := time.ParseDuration(r.header.Get("Drystone-Timeout")); err != nil || d > timeout {
					t.Errorf("and asks for its answer within %v, %v", d, err)
				}
			}
		})
	}
}

func TestPopWaitsInASession(t *testing.T) {
	t.Parallel()
	n := newNode(t, says(200, `{"session":5,"ttl_ms":3600000}`),
		says(200, `{"values":["1"],"empty":false,"size":0,"index":7}`), says(200, `{}`))
	c := newClient(t, 2*time.Second, n.URL)
	s, err := c.OpenSession(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(context.Background())
	o := PopOptions{WriteOptions: WriteOptions{Session: s}, Wait: time.Hour}
	if _, err := c.Pop(context.Background(), "a", o); err != nil {
		t.Fatal(err)
	}
	var body struct {
		WaitMs int64 `json:"wait_ms"`
	}
	asked := n.requests()[1].body
	if err := json.Unmarshal([]byte(asked), &body); err != nil || body.WaitMs < 29_000 {
		t.Errorf("it waits by %s, %v", asked, err)
	}
}

// An answer is accepted if it comes after the usual time, but within the time that the wait adds.
func TestPopOutlivesTheTimeout(t *testing.T) { overPipes(t, testPopOutlivesTheTimeout) }

func testPopOutlivesTheTimeout(t *testing.T) {
	n := newNode(t, func(w http.ResponseWriter, r *http.Request) bool {
		time.Sleep(300 * time.Millisecond)
		return says(200, `{"values":["1"],"empty":false,"size":0,"index":7}`)(w, r)
	})
	c := newClient(t, 100*time.Millisecond, n.URL)
	if got, err := c.Pop(context.Background(), "a", PopOptions{Wait: 20 * time.Second}); err != nil {
		t.Errorf("%+v, %v", got, err)
	}
}
