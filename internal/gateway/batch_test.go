package gateway_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/native"
)

// A pipeline of writes reaches the node in few submissions, is applied in order at any node, and
// starts no goroutine for its calls.
func TestPipelineOfWrites(t *testing.T) {
	for i, p := range startCluster(t, 3) {
		stack := fmt.Sprint("s", i)
		var calls []*gateway.Call
		var want []string
		for n := range 3000 {
			calls, want = append(calls, p.push(stack, "x")), append(want, fmt.Sprint("/", n+1))
		}
		before := runtime.NumGoroutine()
		p.node.before = func([]api.Call) {
			if n := runtime.NumGoroutine(); n > before+50 {
				t.Errorf("%d goroutines run, and %d did before", n, before)
			}
		}
		p.node.submissions()
		expect(t, "sizes", p.run(calls...), want...)
		expect(t, "submissions", p.node.submissions(), 1024, 1024, 952)
	}
}

// A read sees the writes before it in its batch, and none of those after it.
func TestPipelineOfReadsAndWrites(t *testing.T) {
	for i, p := range startCluster(t, 3) {
		s := fmt.Sprint("s", i)
		stale := p.top(s)
		stale.Options.Consistency = api.Stale
		p.node.submissions()
		got := p.run(p.top(s), p.push(s, "a"), p.push(s, "b"), p.top(s), p.top(s), stale, p.push(s, "c"),
			p.pop(s), p.pop(s), p.top(s))
		expect(t, "replies", got, "no_such_stack", "/1", "/2", "b/2", "b/2", "b/2", "/3", "c/2", "b/1",
			"a/1")
		expect(t, "submissions", p.node.submissions(), 1, 2, 2, 1, 2, 1, 1)
	}
}

// Calls before a blocking one are delivered before it blocks. Calls after it start when it is done,
// and the wait does not count against their timeouts.
func TestPipelineWithAWait(t *testing.T) {
	peers := startCluster(t, 3)
	p, other := peers[0], peers[1]
	calls := []*gateway.Call{p.push("log", "1"), p.waitingPop("jobs", time.Minute), p.push("log", "2")}
	deadline := calls[2].Deadline()
	delivered := make(chan string)
	go p.Run(t.Context(), calls, func(c *gateway.Call) { delivered <- summarize(c) })
	got := []string{<-delivered}
	blocked := time.Now()
	expect(t, "the log during the wait", other.run(other.top("log")), "1/1")
	waited := time.Since(blocked)
	other.run(other.push("jobs", "job"))
	expect(t, "replies", append(got, <-delivered, <-delivered), "/1", "job/0", "/2")
	if extended := calls[2].Deadline().Sub(deadline); extended <= 0 {
		t.Errorf("after a wait of %v, the next deadline has moved by %v", waited, extended)
	}
}

// A wait that times out leaves no entry in the log, and the batch continues.
func TestPipelineWithAWaitThatTimesOut(t *testing.T) {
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
	p.node.before = func([]api.Call) { leave() }
	if e := p.waitingPop("s", time.Hour).Do(ctx); e == nil || e.Outcome != gateway.NotApplied {
		t.Errorf("the wait ends with %+v", e)
	}
	expect(t, "afterwards", p.run(p.push("s", "a"), p.top("s")), "/1", "a/1")
}

// A pop whose reply is large is sent twice. The push after it must not overtake it.
func TestPipelineWithALargePop(t *testing.T) {
	p := startCluster(t, 1)[0]
	got := p.run(p.push("s", large("first")), p.pop("s"), p.push("s", "second"), p.top("s"))
	expect(t, "replies", got, "/1", "first.../0", "/1", "second/1")
}

// A read whose reply is large is repeated, and may then see a later state. The reads after it must
// not return the earlier one.
func TestPipelineWithALargeRead(t *testing.T) {
	p := startCluster(t, 1)[0]
	p.run(p.push("large", large("a")), p.push("small", "old"))
	p.node.before = func(calls []api.Call) {
		if calls[0].Options.MaxReply > api.SmallReply { // between the two attempts of the large read
			write := p.push("small", "new")
			p.node.Do(t.Context(), api.Request{Command: write.Encoded})
		}
	}
	expect(t, "replies", p.run(p.top("large"), p.top("small")), "a......./1", "new/2")
}

// Calls that fail, in the protocol, the gateway or the log, keep their place and stop no others.
func TestPipelineWithFailures(t *testing.T) {
	p := startCluster(t, 1)[0]
	unparsed := p.NewCall(gateway.Caller{})
	unparsed.Fail(gateway.NewError(gateway.CodeBadRequest, ""))
	keyed := func(value string) *gateway.Call {
		c := p.push("s", value)
		c.SetIdempotencyKey("k")
		return c
	}
	reader := gateway.Principal{Role: operation.Reader}
	duplicate := keyed("b")
	got := p.run(p.push("s", "a"), &unparsed, p.callAs(reader, native.DeleteStack{Stack: "s"}),
		keyed("b"),
		duplicate, keyed("c"), p.push("s", "d"))
	expect(t, "replies", got, "/1", "bad_request", "forbidden", "/2", "/2", "key_reused", "/3")
	if !duplicate.Result.Replayed {
		t.Error("the duplicate is not marked as replayed")
	}
}

// Pipelined reads hold their replies within the byte budget. When it is used up, they go on one at
// a time.
func TestPipelineWithinTheBudget(t *testing.T) {
	p := startCluster(t, 1)[0]
	p.run(p.push("s", "a"))
	hog := p.Budget().Claim()
	for claimed, want := range map[int64][]int{
		0: {5}, gateway.DefaultBudgetBytes/2 - 2*api.SmallReply: {3, 2},
		gateway.DefaultBudgetBytes: {1, 1, 1, 1, 1},
	} {
		hog.Set(claimed)
		p.node.submissions()
		got := p.run(p.top("s"), p.top("s"), p.top("s"), p.top("s"), p.top("s"))
		expect(t, "replies", got, "a/1", "a/1", "a/1", "a/1", "a/1")
		expect(t, "submissions", p.node.submissions(), want...)
		if used, _ := p.Budget().Usage(); used != claimed {
			t.Errorf("%d bytes are claimed after the batch, and %d were before", used, claimed)
		}
	}
}

// Random pipelines at all nodes at once give the replies of a plain stack.
func TestRandomPipelines(t *testing.T) {
	var clients sync.WaitGroup
	for i, p := range startCluster(t, 3) {
		clients.Go(func() {
			random, name := rand.New(rand.NewPCG(uint64(i), 0)), fmt.Sprint("s", i)
			p.run(p.call(native.CreateStack{Stack: name}))
			var stack []string
			top := func() string { return strings.Join(stack[max(0, len(stack)-1):], "") }
			for batch := range 20 {
				var calls []*gateway.Call
				var want []string
				for n := range 1 + random.IntN(40) {
					value := ""
					switch kind := random.IntN(10); {
					case kind < 5:
						stack = append(stack, fmt.Sprint(batch, "-", n))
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
				expect(t, fmt.Sprint("node ", i+1, ", batch ", batch), p.run(calls...), want...)
			}
		})
	}
	clients.Wait()
}
