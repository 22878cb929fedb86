package client

import (
	"errors"
	"net/http"
	"testing"
	"time"
)

// A call by name is never open at two nodes, so leaving a node cancels the attempt there.
func TestExclusiveCallLeavesOnlyADeadAttempt(t *testing.T) {
	const roundTrip = 2 * time.Second
	distant := func(node *turns) responder { return after(roundTrip, node.respond) }
	near := func(node *turns) responder { return node.respond }
	for name, row := range map[string]struct {
		place        func(*turns) responder
		first        responder
		wantRequests int64
	}{
		"the node is slow":         {near, after(5500*time.Millisecond, succeeds), 1},
		"the node is slow and far": {distant, after(2600*time.Millisecond, succeeds), 1},
		"the connection is dead":   {near, silent, 2},
	} {
		t.Run(name, func(t *testing.T) {
			node := inTurn(row.first, succeeds)
			withNodes(t, func(t *testing.T, c *Client) {
				err := c.Write(t.Context(), "operation", nil, nil)
				if got := node.requests.Load(); err != nil || got != row.wantRequests {
					t.Errorf("the call has sent %d requests, want %d; error: %v", got, row.wantRequests, err)
				}
			}, row.place(node), node.respond, node.respond)
		})
	}
}

func TestEndlessResponseIsHedged(t *testing.T) {
	withNodes(t, func(t *testing.T, c *Client) {
		began := time.Now()
		if _, err := push(c, ""); err != nil {
			t.Error(err)
		}
		wantTime(t, began, DefaultTimeout/5*3)
	}, inTurn(drips(1000)).respond, inTurn(succeeds).respond)
}

// A node that reports an unknown outcome may commit until the timeout of its request. After the
// retention, that would be a second write.
func TestAttemptTimesOutWithinTheRetention(t *testing.T) {
	const status = `{"cluster_id":"c","node_id":1,"health":"ok",` +
		`"settings":{"request_retention_ms":6000}}`
	var expiry time.Time // of the key, if the first attempt was applied
	withNodes(t, func(t *testing.T, c *Client) {
		expiry = time.Now().Add(6 * time.Second)
		if _, err := push(c, ""); !errors.Is(err, ErrUnknown) {
			t.Error(err)
		}
	}, met(status, func(r *http.Request) *http.Response {
		timeout, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
		if left := time.Until(expiry); timeout > left {
			t.Errorf("a request has the timeout %v, but its key may expire in %v", timeout, left)
		}
		return failsWith(504, codeOutcomeUnknown, OutcomeUnknown)(r)
	}))
}

// A node holds a write for the whole timeout of its request, which counts from its arrival.
func TestRefusalOfADistantNodeArrivesInTime(t *testing.T) {
	cutOff := inTurn(func(r *http.Request) *http.Response {
		timeout, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
		return after(timeout, failsWith(503, codeNoLeader, OutcomeNotApplied))(r)
	})
	withNodes(t, func(t *testing.T, c *Client) {
		o := PushOptions{WriteOptions: WriteOptions{NoKey: true}}
		if _, err := c.Push(t.Context(), "s", [][]byte{nil}, o); !errors.Is(err, ErrNoLeader) {
			t.Error(err)
		}
	}, after(time.Second, cutOff.respond))
}
