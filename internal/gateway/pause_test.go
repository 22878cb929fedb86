package gateway_test

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/store/native"
)

// resumedNode is a healthy node that applies every write.
type resumedNode struct{ gateway.Node }

func (resumedNode) Submit(_ context.Context, a *node.Attempt) { a.Result.Outcome = api.Applied }

func (resumedNode) Status(context.Context, uint64) (api.Status, error) {
	return api.Status{ClusterVersion: api.ClusterVersion, LeaderID: 1, Health: api.HealthOK}, nil
}

// A node refuses a write with a key only right after a pause of more than half the retention.
func TestPauseRefusesOldCopies(t *testing.T) {
	const minute, long = 60_000, 301 * time.Second
	withKey := func(c *gateway.Call) { c.SetIdempotencyKey("order-1") }
	for name, c := range map[string]struct {
		retentionMs uint64
		pause       time.Duration
		arrival     time.Duration // after the first tick that follows the pause; negative is before it
		check       time.Duration // from the arrival to Do
		identify    func(*gateway.Call)
		inProcess   bool
		isRefused   bool
	}{
		"half the retention": {pause: 300 * time.Second, identify: withKey},
		"above half":         {pause: long, identify: withKey, isRefused: true},
		"before the tick": {
			pause: long, arrival: -1, identify: withKey, isRefused: true,
		},
		"behind a Redis command": {
			pause: long, arrival: 2600 * time.Millisecond, identify: withKey, isRefused: true,
		},
		"slow upload": {
			pause: long, check: 5 * time.Second, identify: withKey, isRefused: true,
		},
		"afterwards": {pause: long, arrival: 3 * time.Second, identify: withKey},
		"short retention": {
			retentionMs: minute, pause: 31 * time.Second, identify: withKey, isRefused: true,
		},
		"long retention": {
			retentionMs: 60 * minute, pause: 29 * time.Minute, identify: withKey,
		},
		"endless retention": {
			retentionMs: math.MaxUint64, pause: time.Hour, identify: withKey,
		},
		"tiny retention and load": {
			retentionMs: 100, pause: time.Second, identify: withKey,
		},
		"no key": {pause: long, identify: func(*gateway.Call) {}},
		"session": {
			pause: long, identify: func(c *gateway.Call) { c.SetSession(1, 1, 0) },
		},
		"in process": {pause: long, identify: withKey, inProcess: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := gateway.New(resumedNode{}, gateway.Config{Application: storeapi.Application})
				g.Tick(c.retentionMs)
				time.Sleep(c.pause)
				if c.arrival >= 0 {
					g.Tick(c.retentionMs)
					time.Sleep(c.arrival)
				}
				call := g.NewCall(gateway.Caller{Principal: gateway.Trusted, InProcess: c.inProcess})
				defer call.Finish()
				call.Encoded = native.Operations.Encode(nil, native.CreateStack{Stack: "s"})
				call.Operation = &native.Operations.Write(call.Encoded).Description
				c.identify(&call)
				time.Sleep(c.check)
				e := call.Do(t.Context())
				if call.Submitted() == c.isRefused || (e != nil) != c.isRefused {
					t.Fatalf("submitted is %v, and the error is %+v", call.Submitted(), e)
				}
				if e != nil && (e.Status != 503 || e.Outcome != gateway.NotApplied) {
					t.Errorf("the refusal is not retryable: %+v", e)
				}
			})
		})
	}
}

func TestPauseNeedsTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := gateway.New(resumedNode{}, gateway.Config{Application: storeapi.Application})
		time.Sleep(time.Hour)
		call := g.NewCall(gateway.Caller{Principal: gateway.Trusted})
		defer call.Finish()
		call.Encoded = native.Operations.Encode(nil, native.CreateStack{Stack: "s"})
		call.Operation = &native.Operations.Write(call.Encoded).Description
		call.SetIdempotencyKey("order-1")
		if e := call.Do(t.Context()); e != nil {
			t.Errorf("a gateway that was never ticked refuses a write: %+v", e)
		}
	})
}
