package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// callKinds has a call of each kind that the retry loop tells apart.
var callKinds = []struct {
	name         string
	call         call
	mayOpenTwice bool
}{
	{"read", call{method: http.MethodGet}, true},
	{"keyed write", call{write: true, key: "k"}, true},
	{"keyless write", call{write: true}, false},
	{"change of members", call{write: true, key: "k", idempotent: true}, false},
	{"operation by name", call{write: true, key: "k", byName: true}, false},
}

// trial is one call in a world that was drawn from a seed.
type trial struct {
	*world
	kind     int // in callKinds
	timeout  time.Duration
	bodySize int
	isWarm   bool // the client has a connection to the first node
	forgets  bool // the program frees the reply after the call

	took time.Duration
	err  *Error
}

// drawTrial returns a trial with healthy nodes, in which one patient attempt needs up to a part of
// the timeout. Lookup, upload, node, latency and download divide that time at random.
func drawTrial(r *rand.Rand, part float64) *trial {
	timeouts := []time.Duration{2 * time.Second, 10 * time.Second, time.Minute}
	tr := &trial{
		world: &world{
			rate: 1e9, behaviors: make([]behavior, 1+r.IntN(12)), byName: r.IntN(2) == 0,
			ownPool: r.IntN(2) == 0,
		},
		kind: r.IntN(len(callKinds)), timeout: timeouts[r.IntN(len(timeouts))], isWarm: r.IntN(2) == 0,
	}
	left := time.Duration(float64(tr.timeout) * part)
	take := func() time.Duration {
		d := []time.Duration{0, 0, left / 2, left}[r.IntN(4)]
		left -= d
		return d
	}
	tr.lookup = take()
	tr.latency = take() / 8
	if transfer := take(); transfer > 0 {
		size := 100_000 + r.IntN(400_000)
		tr.rate = float64(size+2000) / transfer.Seconds() // with the headers
		if callKinds[tr.kind].call.write && r.IntN(2) == 0 {
			tr.bodySize = size
		} else {
			tr.valueSize = size
		}
	}
	tr.delay = left
	return tr
}

// run makes the call, and lets the world come to rest. The nodes serve until the call begins.
func (tr *trial) run(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		behaviors := slices.Clone(tr.behaviors)
		clear(tr.behaviors)
		c := tr.start(t, tr.timeout)
		if tr.isWarm {
			c.resolve(t.Context(), c.pool.all[0], time.Hour)
			c.verifyEndpoint(t.Context(), c.pool.all[0], time.Hour)
		}
		tr.mu.Lock()
		tr.behaviors = behaviors
		tr.mu.Unlock()
		k := callKinds[tr.kind].call
		if k.write {
			k.method = http.MethodPost
		}
		k.path = "/v1/call"
		k.body = make([]byte, tr.bodySize)
		began := time.Now()
		_, tr.err = c.do(context.Background(), k)
		tr.took = time.Since(began)
		if tr.forgets && k.key != "" {
			c.Forget(context.Background(), k.key)
		}
		time.Sleep(2 * tr.timeout)
	})
	kind := callKinds[tr.kind]
	switch {
	case tr.took > tr.timeout:
		t.Errorf("the call took longer than its timeout: %v", tr)
	case tr.executions > 1:
		t.Errorf("the write was applied %d times: %v", tr.executions, tr)
	case tr.executions > 0 && tr.err != nil && tr.err.Outcome == OutcomeNotApplied:
		t.Errorf("the write was applied: %v", tr)
	case !kind.mayOpenTwice && !tr.firstOverlap().IsZero():
		t.Errorf("the call was open twice: %v", tr)
	}
}

func (tr *trial) String() string {
	return fmt.Sprintf("%s of %d and %d bytes at %.0f B/s, nodes %v, one name %v, warm %v, own pool "+
		"%v, lookup %v, latency %v, delay %v, timeout %v: %d copies, took %v, error %v",
		callKinds[tr.kind].name, tr.bodySize, tr.valueSize, tr.rate, tr.behaviors, tr.byName, tr.isWarm,
		tr.ownPool, tr.lookup, tr.latency, tr.delay, tr.timeout, len(tr.copies), tr.took, tr.err)
}

func forSeeds(t *testing.T, test func(*testing.T, *rand.Rand)) {
	t.Parallel()
	for seed := range slow.Rounds[uint64](15, 150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

// A call that one patient attempt would finish within half of its timeout succeeds.
func TestHedgingFinishesSlowCalls(t *testing.T) {
	forSeeds(t, func(t *testing.T, r *rand.Rand) {
		tr := drawTrial(r, 0.5)
		tr.run(t)
		if tr.err != nil {
			t.Errorf("the call failed: %v", tr)
		}
		if tr.bodySize > 0 && len(tr.copies) > 1 {
			t.Errorf("a large write was sent again: %v", tr)
		}
	})
}

// Each frozen node costs at most the share that release 0.7 gave it.
func TestHedgingLeavesFrozenNodes(t *testing.T) {
	forSeeds(t, func(t *testing.T, r *rand.Rand) {
		tr := drawTrial(r, 0)
		tr.behaviors = append(tr.behaviors, serves)
		tr.bodySize = r.IntN(2) * 100_000
		left := tr.timeout
		for i := range min(1+r.IntN(2), len(tr.behaviors)-1) {
			tr.behaviors[i] = freezes
			left -= max(left/time.Duration(len(tr.behaviors)), min(time.Second, left/2))
		}
		tr.run(t)
		if k := callKinds[tr.kind].call; k.write && k.key == "" && tr.isWarm {
			return // it may have been applied, and cannot be retried
		}
		if tr.err != nil || tr.took > tr.timeout-left+10*time.Millisecond {
			t.Errorf("want success after %v: %v", tr.timeout-left, tr)
		}
	})
}

// If every node refuses a write, however slowly, the call's outcome is known.
func TestHedgingKeepsRefusals(t *testing.T) {
	forSeeds(t, func(t *testing.T, r *rand.Rand) {
		tr := drawTrial(r, r.Float64()/2)
		for i := range tr.behaviors {
			tr.behaviors[i] = refuses
		}
		tr.run(t)
		if tr.err == nil || tr.err.Code != "no_space" || tr.err.Outcome != OutcomeNotApplied {
			t.Errorf("want no_space: %v", tr)
		}
	})
}

// trial.run checks what must hold in any world.
func TestHedgingAmongFaults(t *testing.T) {
	forSeeds(t, func(t *testing.T, r *rand.Rand) {
		tr := drawTrial(r, r.Float64()*1.2)
		for i := range tr.behaviors {
			tr.behaviors[i] = behavior(r.IntN(int(appliesLate) + 1))
		}
		tr.forgets = r.IntN(2) == 0
		tr.run(t)
	})
}

func TestHedgingSparesTheWait(t *testing.T) {
	const wait = 20 * time.Second
	synctest.Test(t, func(t *testing.T) {
		w := &world{rate: 1e9, behaviors: []behavior{losesReplies, serves}}
		c := w.start(t, DefaultTimeout)
		k := call{method: http.MethodPost, path: "/v1/call", write: true, key: "k"}
		began := time.Now()
		_, err := c.do(t.Context(), k.waiting(wait, func(time.Duration) []byte { return nil }))
		time.Sleep(time.Minute)
		if overlap := w.firstOverlap(); err != nil || overlap.Sub(began) < wait {
			t.Errorf("the second copy went out after %v: %v", overlap.Sub(began), err)
		}
	})
}

// A load balancer forgets its connections. The call must not try them one after another.
func TestHedgingSkipsDeadConnections(t *testing.T) {
	for _, size := range []int{0, 100_000} {
		for _, ownPool := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := &world{rate: 1e9, delay: time.Second, behaviors: []behavior{serves}, ownPool: ownPool}
				c := w.start(t, DefaultTimeout)
				var burst sync.WaitGroup
				for range 40 {
					burst.Go(func() { c.do(t.Context(), call{method: http.MethodGet, path: "/v1/call"}) })
				}
				burst.Wait()
				time.Sleep(5 * time.Second)
				w.forgetConnections()
				k := call{method: http.MethodPost, path: "/v1/call", write: true, key: "k"}
				k.body = make([]byte, size)
				if _, err := c.do(t.Context(), k); err != nil {
					t.Errorf("%d bytes, own pool %v: %v", size, ownPool, err)
				}
				time.Sleep(time.Minute)
			})
		}
	}
}

// The first node is slow. While its response arrives, the second node rejects the write.
func TestHedgingAwaitsAResponseThatArrives(t *testing.T) {
	first := func(r *http.Request) *http.Response {
		ctxtime.Sleep(r.Context(), 4*time.Second)
		response := told(200, `{"size":1,"index":5}`+strings.Repeat(" ", 750_000))
		response.Body = slowBody{response.Body, r.Context()}
		return response
	}
	h := threeNodes("ok", first)
	h["b:1"] = met(`{"cluster_id":"c","node_id":2,"health":"ok"}`, func(*http.Request) *http.Response {
		time.Sleep(time.Second)
		return told(400, `{"code":"bad_request","outcome":"not_applied"}`)
	})
	o := Options{Endpoints: []string{"a:1", "b:1", "c:1"}, Fixed: true, KeepReplies: true}
	inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
		if got, err := push(c, "k"); err != nil || got.Endpoint != "http://a:1" {
			t.Errorf("%+v, %v", got, err)
		}
	})
}
