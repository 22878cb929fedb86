package gateway_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// At any node, a read sees the writes before it.
func TestReadsAndWrites(t *testing.T) {
	for i, p := range startCluster(t, 3) {
		s := fmt.Sprint("s", i)
		stale := p.top(s)
		stale.Options.Consistency = api.Stale
		got := p.run(p.top(s), p.push(s, "a"), p.push(s, "b"), p.top(s), stale, p.push(s, "c"),
			p.pop(s), p.pop(s), p.top(s))
		expect(t, "replies", got, "no_such_stack", "/1", "/2", "b/2", "b/2", "/3", "c/2", "b/1", "a/1")
	}
}

// A write at another node ends a wait.
func TestWaitEndsWithAValue(t *testing.T) {
	peers := startCluster(t, 3)
	p, other := peers[0], peers[1]
	submitted, replies := make(chan struct{}), make(chan []string)
	p.node.before = func(call *node.Attempt) {
		if call.Wait != nil {
			close(submitted)
		}
	}
	go func() { replies <- p.run(p.waitingPop("jobs", time.Minute)) }()
	<-submitted
	other.run(other.push("jobs", "job"))
	expect(t, "replies", <-replies, "job/0")
}

// A wait that times out leaves no entry in the log.
func TestWaitTimesOut(t *testing.T) {
	p := startCluster(t, 1)[0]
	wait := p.waitingPop("s", 20*time.Millisecond)
	expect(t, "replies", p.run(p.push("s", "a"), p.pop("s"), wait, p.push("s", "b")),
		"/1", "a/0", "/0", "/1")
	if wait.Result.Logged || wait.Submitted() {
		t.Errorf("the wait reached the log: %+v", wait.Result)
	}
}

// When the caller leaves, its wait ends and takes nothing.
func TestWaitEndsWithItsCaller(t *testing.T) {
	p := startCluster(t, 1)[0]
	ctx, leave := context.WithCancel(t.Context())
	p.node.before = func(*node.Attempt) { leave() }
	if e := p.waitingPop("s", time.Hour).Do(ctx); e == nil || e.Outcome != gateway.NotApplied {
		t.Errorf("the wait ends with %+v", e)
	}
	expect(t, "afterwards", p.run(p.push("s", "a"), p.top("s")), "/1", "a/1")
}

// A call whose reply is large is sent again with a higher limit. It takes effect once, and returns
// its memory to the byte budget.
func TestLargeReply(t *testing.T) {
	p := startCluster(t, 1)[0]
	p.run(p.push("s", "small"), p.push("s", large("a")))
	var raised []bool
	p.node.before = func(call *node.Attempt) {
		limit := call.Request.MaxReply
		if call.Read != nil {
			limit = call.Read.Options.MaxReply
		}
		raised = append(raised, limit > api.SmallReply)
	}
	got := p.run(p.top("s"), p.pop("s"), p.top("s"))
	expect(t, "replies", got, "a......./2", "a......./1", "small/1")
	expect(t, "attempts with a higher limit", raised, false, true, false, true, false)
	if used, _ := p.Budget().Usage(); used != 0 {
		t.Errorf("%d bytes are still claimed", used)
	}
}

// Calls that fail, in the gateway or in the log, have no effect.
func TestFailedCalls(t *testing.T) {
	p := startCluster(t, 1)[0]
	keyed := func(value string) *gateway.Call {
		c := p.push("s", value)
		c.SetIdempotencyKey("k")
		return c
	}
	reader := gateway.Principal{Role: operation.Reader}
	duplicate := keyed("b")
	got := p.run(p.push("s", "a"), p.callAs(reader, native.DeleteStack{Stack: "s"}), keyed("b"),
		duplicate, keyed("c"), p.push("s", "d"))
	expect(t, "replies", got, "/1", "forbidden", "/2", "/2", "key_reused", "/3")
	if !duplicate.Result.Replayed {
		t.Error("the duplicate is not marked as replayed")
	}
}

// A small reply needs no claim, so it does not wait when the byte budget is used up.
func TestSmallReplyNeedsNoBudget(t *testing.T) {
	p := startCluster(t, 1)[0]
	hog := p.Budget().Claim()
	hog.Set(shares.MaxDefaultInflight)
	expect(t, "replies", p.run(p.push("s", "a"), p.top("s"), p.pop("s")), "/1", "a/1", "a/0")
	if used, _ := p.Budget().Usage(); used != shares.MaxDefaultInflight {
		t.Errorf("%d bytes are claimed after the calls", used)
	}
}

// Random calls at all nodes at once give the replies of a plain stack.
func TestRandomCalls(t *testing.T) {
	slow.Long(t)
	var clients sync.WaitGroup
	for i, p := range startCluster(t, 3) {
		clients.Go(func() {
			random, name := rand.New(rand.NewPCG(uint64(i), 0)), fmt.Sprint("s", i)
			p.run(p.call(native.CreateStack{Stack: name}))
			var stack []string
			top := func() string { return strings.Join(stack[max(0, len(stack)-1):], "") }
			for round := range 20 {
				var calls []*gateway.Call
				var want []string
				for n := range 1 + random.IntN(40) {
					value := ""
					switch kind := random.IntN(10); {
					case kind < 5:
						stack = append(stack, fmt.Sprint(round, "-", n))
						if kind == 0 {
							stack[len(stack)-1] = large(top())
						}
						calls = append(calls, p.push(name, top()))
					case kind < 8:
						calls, value = append(calls, p.top(name)), top()
					default:
						calls = append(calls, p.waitingPop(name, time.Duration(kind-8)*time.Millisecond))
						value, stack = top(), stack[:max(0, len(stack)-1)]
					}
					want = append(want, fmt.Sprintf("%.8s/%d", value, len(stack)))
				}
				expect(t, fmt.Sprint("node ", i+1, ", round ", round), p.run(calls...), want...)
			}
		})
	}
	clients.Wait()
}

// Every waiting client holds a Call, and every request clears one.
func TestCallIsSmall(t *testing.T) {
	const maxBytes = 512
	size := reflect.TypeFor[gateway.Call]().Size()
	t.Logf("a Call has %d bytes, and an Attempt %d", size, reflect.TypeFor[node.Attempt]().Size())
	if size > maxBytes {
		t.Errorf("a Call exceeds %d bytes; move rarely used fields to ProtocolOptions", maxBytes)
	}
}
