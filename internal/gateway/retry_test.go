package gateway_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
)

// refusingNode refuses writes in the log with its codes, one for each attempt, and then applies.
type refusingNode struct {
	gateway.Node
	codes  []api.Code
	limits []uint64 // the MaxReply of each attempt
}

func (n *refusingNode) Submit(_ context.Context, call *node.Attempt) {
	n.limits = append(n.limits, call.Request.MaxReply)
	call.Result = api.Result{Outcome: api.Applied, Index: 1}
	if len(n.codes) > 0 {
		call.Result.Outcome, call.Result.Code, n.codes = api.NotApplied, n.codes[0], n.codes[1:]
	}
}

// One script can meet every limit. It ends its turn whether it succeeds or is abandoned.
func TestRetryLiftsEachLimit(t *testing.T) {
	n := &refusingNode{Node: startCluster(t, 1)[0].node}
	g := gateway.New(n, gateway.Config{})
	run := func(abandoned bool, codes ...api.Code) *gateway.Error {
		n.codes, n.limits = codes, nil
		c := g.NewCall(gateway.Caller{Principal: gateway.Trusted})
		defer c.Finish()
		c.Operation = &operation.Description{Scripted: true, ReturnsValues: true}
		c.SetProtocolOptions(&gateway.ProtocolOptions{
			ClientGaveUp: func(time.Duration) bool { return abandoned },
		})
		return c.Do(t.Context())
	}
	oneValue := api.DefaultSettings().MaxValueBytes + api.SmallReply
	for range 2 {
		e := run(false, api.CodeOverload, api.CodeLargeReply, api.CodeLongScript, api.CodeOverload)
		if e != nil {
			t.Fatal(e)
		}
		expect(t, "reply limits", n.limits, api.SmallReply, api.SmallReply, oneValue, 0, 0)
		for _, code := range []api.Code{api.CodeLongScript, api.CodeOverload} {
			e = run(true, code)
			if e == nil || e.Code != api.CodeOverload || e.Outcome != gateway.NotApplied ||
				!strings.Contains(e.Detail, "long requests") || len(n.limits) != 1 {
				t.Errorf("abandoned after %s: %d attempts, %+v", code, len(n.limits), e)
			}
		}
	}
	if used, _ := g.Budget().Usage(); used != 0 {
		t.Errorf("%d bytes are still claimed", used)
	}
}
