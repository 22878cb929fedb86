package languages

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/test/e2e"
)

// A push enqueues its job once, and reports a refusal only if no attempt can have enqueued the job.
// An idempotency key lists what the proxy does with each attempt; producer.py checks the outcomes.
func TestPythonPush(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	e2e.MustCall(t, "PUT", q.node.URL()+"/v1/kv/color", "put", `{"value":"red"}`)
	var mu sync.Mutex
	faults := map[string]string{}  // the remaining faults of each key
	remotes := map[string]string{} // the latest connection of each key
	proxy := q.startProxy(func(x exchange) {
		mu.Lock()
		defer mu.Unlock()
		if len(remotes) == 0 {
			faults[x.key] = "lose"
		} else if remotes[x.key] == "" {
			faults[x.key] = x.key
		}
		remotes[x.key] = x.remote
		fault, rest, _ := strings.Cut(faults[x.key], ",")
		faults[x.key] = rest
		switch fault {
		case "lose":
			x.forward(httptest.NewRecorder())
			panic(http.ErrAbortHandler)
		case "403":
			http.Error(x, "<html>", http.StatusForbidden)
		case "502":
			http.Error(x, "<html>", http.StatusBadGateway)
		case "no_leader":
			http.Error(x, `{"code":"no_leader","outcome":"not_applied"}`, http.StatusServiceUnavailable)
		default:
			x.forward(x)
		}
	})
	startPython(t, []string{"DRYSTONE_ENDPOINTS=" + proxy}, "testdata/producer.py").wantExit(0)

	const want = `"values":["/wA=","/wA=","/wA=","/wA=","w6k="]`
	if got := q.node.Get("/v1/stacks/jobs/items"); !strings.Contains(got, want) {
		t.Errorf("the queue has %s, want %s", got, want)
	}
	mu.Lock()
	defer mu.Unlock()
	if remotes["child"] == remotes["parent"] {
		t.Errorf("a child has used its parent's connection: %v", remotes)
	}
	if remotes["thread"] != remotes["parent"] {
		t.Errorf("a thread has not reused the idle connection: %v", remotes)
	}
}

// After one push has left a node that hangs, other threads and forked children avoid that node too.
func TestPythonPushSharesFailover(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	var hungRequests atomic.Int64
	hung := q.startProxy(func(exchange) {
		hungRequests.Add(1)
		<-t.Context().Done()
	})
	// On a busy machine, a push may time out at the real node too. It must not wrap around then.
	endpoints := hung + strings.Repeat(","+q.node.HTTP, 20)
	w := startPython(t, []string{"DRYSTONE_ENDPOINTS=" + endpoints}, "testdata/threadproducer.py")
	w.wantExit(0)
	q.awaitCounts(counts{Waiting: 8})
	if got := hungRequests.Load(); got != 1 {
		t.Errorf("%d pushes waited for the node that hangs, want 1", got)
	}
}
