package languages

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/test/e2e"
)

// A stop ends a poll of an hour, although a proxy keeps the poll open after the worker has left. So
// the poll cannot take a later job.
func TestPackageStopEndsPoll(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	began := make(chan struct{})
	ended := make(chan struct{})
	proxy := q.startProxy(func(x exchange) {
		if !strings.Contains(string(x.body), "3600000") {
			x.forward(x)
			return
		}
		close(began)
		defer close(ended)
		postAndDiscard(t.Context(), t, q.node.URL()+"/v1/reserve", x)
	})
	const settings = `{"POLL_SECONDS":3600,"LEASE_SECONDS":20000,"TIMEOUT_SECONDS":60}`
	w := startTestWorker(t, settings, proxy)
	poll.Eventually(t, "the worker polls", func() bool { return e2e.IsClosed(began) })
	w.stop()
	w.rejectLog("failed")
	poll.Eventually(t, "the node ends the poll", func() bool { return e2e.IsClosed(ended) })
	q.push("later")
	q.awaitCounts(counts{Waiting: 1})
}

// postAndDiscard sends the request of x to url, whether or not its client is still connected.
func postAndDiscard(ctx context.Context, t *testing.T, url string, x exchange) {
	body := strings.NewReader(string(x.body))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		t.Error(err)
		return
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", x.key)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Error(err)
		return
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("the poll has ended with the status %d, want 200", response.StatusCode)
	}
}
