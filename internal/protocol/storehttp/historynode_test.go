package storehttp

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// testNode is a real store without a cluster, with a table. Use it in a bubble of synctest.
type testNode struct {
	t     *testing.T
	table historyTable
	store *store.Store
	ctx   statemachine.Context

	isBehind    bool
	staleMs     uint64
	queryDelay  time.Duration
	queryCode   api.Code
	lastSampled int // the number of queues that the last query has read
}

func newTestNode(t *testing.T) *testNode {
	ctx := statemachine.Context{Version: api.ClusterVersion, Settings: api.DefaultSettings()}
	return &testNode{t: t, store: store.New(), ctx: ctx}
}

func (n *testNode) CheckReady(context.Context) *gateway.Error {
	if n.isBehind {
		return gateway.NewError(gateway.CodeBehind, "")
	}
	return nil
}

func (n *testNode) QueryLocal(_ context.Context, _ time.Duration, query []byte) api.ReadResult {
	time.Sleep(n.queryDelay)
	if n.queryCode != "" {
		return api.ReadResult{Code: n.queryCode}
	}
	hash := n.store.Hash()
	view := n.store.Query(&n.ctx, query).View
	if n.store.Hash() != hash {
		n.t.Error("the query has changed the state")
	}
	n.lastSampled = len(view.([]native.QueueSample))
	return api.ReadResult{View: view, StaleMs: n.staleMs}
}

// rounds waits for historyInterval and takes a sample, so many times.
func (n *testNode) rounds(count int) {
	for range count {
		time.Sleep(historyInterval)
		n.table.sample(n)
	}
}

func (n *testNode) apply(command []byte) execution.Reply {
	n.t.Helper()
	n.ctx.Op++
	reply, err := execution.DecodeReply(n.store.Apply(&n.ctx, command).Reply)
	if err != nil || reply.Code != execution.OK {
		n.t.Fatalf("the command has the code %v and the error %v", reply.Code, err)
	}
	return reply
}

func (n *testNode) write(c native.Command) execution.Reply {
	n.t.Helper()
	return n.apply(native.EncodeCommand(nil, c))
}

func (n *testNode) push(stack string, count int) {
	for range count {
		n.write(native.Push{Stack: stack, Values: [][]byte{[]byte("job")}})
	}
}

func (n *testNode) reserve(stack string) (lease uint64) {
	return n.write(native.Reserve{Stack: stack, LeaseMs: 60_000}).Lease
}

func (n *testNode) finishJob(stack string) {
	n.write(native.Ack{Stack: stack, Lease: n.reserve(stack)})
}

func (n *testNode) failJob(stack string) {
	n.write(native.Nack{Stack: stack, Lease: n.reserve(stack)})
}

// eval runs a Lua script.
func (n *testNode) eval(text string) {
	n.apply(dispatch.Operations.Encode(nil, scripting.Eval{
		HasText: true, Text: []byte(text), Digest: redis.DigestOf([]byte(text)),
		Access: redis.Access{Role: operation.Admin},
	}))
}

// createStacks creates the stacks PREFIX0000, PREFIX0001 and so on, with one item each.
func (n *testNode) createStacks(prefix string, count int) {
	for i := range count {
		n.push(fmt.Sprintf("%s%04d", prefix, i), 1)
	}
}

func (n *testNode) look(database int, name string) []historySample {
	return n.table.Look(native.QueueName{Database: database, Name: name}, time.Now())
}

// want compares a history, in which each sample is WAITING or WAITING/DONE/FAILED.
func (n *testNode) want(database int, name, want string) {
	n.t.Helper()
	var samples []string
	for _, s := range n.look(database, name) {
		text := fmt.Sprint(s.Waiting)
		if s.HasTotals {
			text += fmt.Sprintf("/%d/%d", s.Done, s.Failed)
		}
		if s.Held {
			text += "(held)"
		}
		samples = append(samples, text)
	}
	if got := strings.Join(samples, " "); got != want {
		n.t.Errorf("the history of %d:%s is %q, want %q", database, name, got, want)
	}
}

// isTracked reports whether a queue of database 0 has a history, without looking at it.
func (n *testNode) isTracked(name string) bool {
	return n.table.queues[native.QueueName{Name: name}] != nil
}
