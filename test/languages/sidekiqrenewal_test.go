package languages

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// Beside jobs that compute, each request takes seconds, so no renewal may wait for another. The
// proxy makes a renewal slow without using a core: it holds the reply until the test ends.
func TestSidekiqRenewsConcurrently(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	var hasReserved atomic.Bool
	var renewals atomic.Int32
	a.setEndpoints(newQueue(t, a.cluster.Node(1)).startProxy(func(e exchange) {
		if e.operation == "reserve" {
			hasReserved.Store(true)
		}
		if e.operation != "extend" || !hasReserved.Load() {
			e.forward(e.ResponseWriter)
			return
		}
		renewals.Add(1)
		// Send a byte now and then, or the fetcher's timeout would let the next renewal begin.
		for t.Context().Err() == nil {
			fmt.Fprint(e, " ")
			_ = http.NewResponseController(e.ResponseWriter).Flush() // the worker may have exited
			time.Sleep(100 * time.Millisecond)
		}
	}))
	job, _ := newLongJob(t)
	a.enqueue("default", job, job, job)
	a.startWorker(`{"lease_seconds":5}`, "-c", "3")
	poll.Eventually(t, "three renewals are in flight", func() bool { return renewals.Load() >= 3 })
}
