package client_test

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// UntilEmpty reads its stacks in turn. After it has found the first one empty, another worker
// finishes the last job of the second, and leaves work in the first.
func TestWorkUntilEmptySeesOneMoment(t *testing.T) {
	push := client.Fields{"do": "push", "stack": "urgent", "value": "x"}
	pushLater := client.Fields{"do": "push", "stack": "urgent", "value": "x", "delay_ms": time.Second}
	pause := client.Fields{"do": "pause", "stack": "urgent"}
	for name, x := range map[string]struct {
		exists bool // the first stack, before these steps
		steps  []client.Fields
	}{
		"a new stack":   {false, []client.Fields{push}},
		"a waiting job": {true, []client.Fields{push}},
		"a delayed job": {true, []client.Fields{pushLater}},
		"a pause":       {true, []client.Fields{pause}},
	} {
		t.Run(name, func(t *testing.T) {
			withTrial(t, 0, func(m *trial) {
				if x.exists {
					m.transact(client.Fields{"do": "create", "stack": "urgent"})
				}
				m.transact(client.Fields{"do": "push", "stack": "bulk", "value": "x"})
				last, err := m.direct.Reserve(m.Context(), "bulk", client.ReserveOptions{Lease: time.Hour})
				m.check(err)
				ack := client.Fields{"do": "ack", "stack": "bulk", "lease": last.Lease}
				finishLast := sync.OnceFunc(func() { m.transact(append(x.steps, ack)...) })
				c := m.clientOver(transportFunc(func(r *http.Request) (*http.Response, error) {
					if r.URL.Path == "/v1/stacks/bulk" {
						finishLast()
					}
					return m.transport.RoundTrip(r)
				}), rigAddress)
				ctx, cancel := context.WithTimeout(m.Context(), 10*time.Second)
				defer cancel()
				runs := 0
				m.check(c.Work(ctx, workStacks, func(context.Context, *client.Job) error {
					runs++
					return nil
				}, client.WorkOptions{UntilEmpty: true}))
				isPaused := name == "a pause"
				if hasWaited := ctx.Err() != nil; hasWaited != isPaused || runs != 1 && !isPaused {
					m.Errorf("Work returned after %v and %d jobs", m.elapsed(), runs)
				}
			})
		})
	}
}
