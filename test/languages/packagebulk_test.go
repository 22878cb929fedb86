package languages

import (
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// The leader applies the third request of enqueue_many, and is killed before its reply arrives.
func TestPackageEnqueueManyThroughFailover(t *testing.T) {
	t.Parallel()
	const count, run = 10_000, 700 // run is that of bulkproducer.py
	c := e2e.StartUpgraded(t, proc.Options{Nodes: 3})
	leader, follower := c.WaitLeader(), c.Followers()[0]
	var requests atomic.Int32
	applied, killed := make(chan struct{}), make(chan struct{})
	proxy := newQueue(t, leader).startProxy(func(e exchange) {
		if e.operation != "txn" || requests.Add(1) != 3 {
			e.forward(e.ResponseWriter)
			return
		}
		e.forward(httptest.NewRecorder())
		close(applied)
		<-killed
		e.WriteHeader(502)
	})
	env := []string{"DRYSTONE_ENDPOINTS=" + proxy + "," + follower.URL()}
	w := startPython(t, env, "testdata/bulkproducer.py", strconv.Itoa(count))
	select {
	case <-applied:
	case <-w.exited:
		t.Fatal("the producer has exited before its third request")
	}
	leader.Kill()
	close(killed)
	w.wantExit(0)

	var results []client.Enqueued
	for line := range strings.Lines(w.log()) {
		if strings.HasPrefix(line, "{") {
			results = append(results, client.Enqueued{})
			must(t, json.Unmarshal([]byte(line), &results[len(results)-1]))
		}
	}
	if len(results) != count {
		t.Fatalf("there are %d results, want %d", len(results), count)
	}
	q := newQueue(t, follower)
	var want []string
	for number, result := range results {
		isUnique := number/run%2 == 1
		isDuplicate := isUnique && number%run == run-1
		if result.Duplicate != isDuplicate || (result.Job != 0) != isUnique {
			t.Fatalf("job %d has the result %+v", number, result)
		}
		if !isDuplicate {
			want = append(want, strconv.Itoa(number))
		} else if result.Job != results[number-1].Job || result.Job != q.jobNamed(number-1) {
			t.Errorf("the duplicate %d names the job %d, want %d", number, result.Job, q.jobNamed(number-1))
		}
	}
	got := e2e.Items(t, follower.URL(), "jobs")
	slices.Reverse(got)
	if !slices.Equal(got, want) {
		t.Errorf("the queue has %d jobs, want %d in their order", len(got), len(want))
	}
}

// jobNamed returns the ID of the unique job of bulkproducer.py with a number.
func (q queue) jobNamed(number int) uint64 {
	var reply struct{ Job uint64 }
	found := q.node.Get("/v1/stacks/jobs/job?unique=job+%C3%A9/" + strconv.Itoa(number))
	must(q.t, json.Unmarshal([]byte(found), &reply))
	return reply.Job
}
