package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// slowBody is the body of a response on a link of 3 Mbit/s.
type slowBody struct {
	io.ReadCloser
	ctx context.Context
}

func (b slowBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), 16<<10)])
	ctxtime.Sleep(b.ctx, time.Duration(n)*time.Second/375_000)
	if b.ctx.Err() != nil {
		return 0, b.ctx.Err()
	}
	return n, err
}

// slowQueue is a stack of jobs behind that link. A job returns when its lease expires.
type slowQueue struct {
	mu          sync.Mutex
	sizes       []int // by lease - 1
	leasedUntil []time.Time
	counts      []int // that the worker has asked for
	deliveries  int   // the worker's MaxDeliveries
	reports     []error
}

func (q *slowQueue) respond(r *http.Request) *http.Response {
	steps, count := readWorkerRequest(r)
	if count == 0 {
		return told(200, `{"succeeded":true}`)
	}
	items := q.reserve(count)
	if len(items) == 0 && steps == "reserve" {
		ctxtime.Sleep(r.Context(), time.Second)
	}
	response := itemsResponse(r, items)
	response.Body = slowBody{response.Body, r.Context()}
	return response
}

func (q *slowQueue) reserve(count int) (items []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.counts = append(q.counts, count)
	for i, size := range q.sizes {
		if len(items) < count && time.Now().After(q.leasedUntil[i]) {
			q.leasedUntil[i] = time.Now().Add(30 * time.Second)
			items = append(items, fmt.Sprintf(`{"stack":"a","lease":%d,"job":%[1]d,"value":"%s"}`, i+1,
				strings.Repeat("x", size)))
		}
	}
	return items
}

// work runs a worker with ten slots until all jobs are done, and returns how many were not.
func (q *slowQueue) work(t *testing.T) (left int) {
	left = len(q.sizes)
	q.leasedUntil = make([]time.Time, left)
	h := hosts{"a:1": met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, q.respond)}
	inVirtualTime(t, h, Options{Endpoints: []string{"a:1"}}, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		do := func(_ context.Context, j *Job) error {
			q.mu.Lock()
			defer q.mu.Unlock()
			q.leasedUntil[j.Lease-1] = time.Now().Add(time.Hour)
			left--
			if left == 0 {
				cancel()
			}
			return nil
		}
		o := WorkOptions{Concurrency: 10, Lease: 30 * time.Second, MaxDeliveries: q.deliveries}
		o.OnError = func(err error) { q.reports = append(q.reports, err) }
		c.Work(ctx, []string{"a"}, do, o)
	})
	return left
}

func TestWorkerOnANarrowLink(t *testing.T) {
	const large = 1_000_000
	tenLarge := []int{large, large, large, large, large, large, large, large, large, large}
	for name, c := range map[string]struct {
		sizes    []int
		maxCount int // 9 stands for all slots, of which the first job may have one
	}{
		"large jobs":                   {tenLarge, 1},
		"small jobs":                   {make([]int, 30), 9},
		"large jobs after a small job": {append([]int{1}, tenLarge...), 9},
	} {
		q := &slowQueue{sizes: c.sizes}
		left := q.work(t)
		if left != 0 || min(slices.Max(q.counts), 9) != c.maxCount {
			t.Errorf("%s: %d jobs did not run; the worker asked for %v", name, left, q.counts)
		}
	}
}

// With a limit of one delivery, the worker sends no refills, so only its reserves meet the link.
func TestWorkerAbandonsASlowReply(t *testing.T) {
	q := &slowQueue{sizes: append([]int{1}, slices.Repeat([]int{1_000_000}, 10)...), deliveries: 1}
	left := q.work(t)
	if left != 0 || q.counts[1] < 9 || slices.Max(q.counts[2:]) != 1 {
		t.Errorf("%d jobs did not run; the worker asked for %v", left, q.counts)
	}
	if len(q.reports) != 1 || !strings.Contains(q.reports[0].Error(), "did not arrive in time") {
		t.Errorf("the reports are %v", q.reports)
	}
}
