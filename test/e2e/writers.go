package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// Writers push small values at a fixed rate, and measure the latency of each push.
type Writers struct {
	urls     []string // one writer runs for each URL
	interval time.Duration
	stack    string

	stop    chan struct{}
	running sync.WaitGroup
	mu      sync.Mutex
	took    []time.Duration // the latencies since the last call of Lap
	failed  int
}

func (w *Writers) write(writer int, url string) {
	pace := time.NewTicker(w.interval)
	defer pace.Stop()
	for i := 0; ; i++ {
		select {
		case <-w.stop:
			return
		case <-pace.C:
		}
		value := fmt.Sprintf("w%d-%d", writer, i)
		began := time.Now()
		status, _, _ := Post(url+"/v1/stacks/"+w.stack+"/push", "k-"+w.stack+"-"+value, value)
		took := time.Since(began)
		w.mu.Lock()
		w.took = append(w.took, took)
		if status != http.StatusOK {
			w.failed++
		}
		w.mu.Unlock()
	}
}

// Await waits for n more writes.
func (w *Writers) Await(t *testing.T, n int) {
	t.Helper()
	goal := w.count() + n
	poll.Eventually(t, fmt.Sprint(n, " more writes"), func() bool { return w.count() >= goal })
}

func (w *Writers) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.took)
}

// Lap returns the latencies since the last call.
func (w *Writers) Lap() Latencies {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := Latencies{sorted: w.took, Failed: w.failed}
	slices.Sort(l.sorted)
	w.took, w.failed = nil, 0
	return l
}

// End stops the writers, and waits for their last pushes.
func (w *Writers) End() {
	close(w.stop)
	w.running.Wait()
}

// StartWriters starts one writer for each URL.
func StartWriters(stack string, every time.Duration, urls ...string) *Writers {
	w := &Writers{urls: urls, interval: every, stack: stack, stop: make(chan struct{})}
	for i, url := range urls {
		w.running.Go(func() { w.write(i, url) })
	}
	return w
}

// Latencies has the latencies of the writes in one phase of a test.
type Latencies struct {
	sorted []time.Duration
	Failed int // writes that were not acknowledged
}

// Quantile returns the latency that permille thousandths of the writes did not exceed.
func (l Latencies) Quantile(permille int) time.Duration {
	if len(l.sorted) == 0 {
		return 0
	}
	return l.sorted[min(len(l.sorted)-1, len(l.sorted)*permille/1000)]
}

// String formats the main quantiles for a test's log.
func (l Latencies) String() string {
	return fmt.Sprintf("p50 %v, p99 %v, p99.9 %v, most %v of %d writes, %d failed",
		l.Quantile(500).Round(10*time.Microsecond), l.Quantile(990).Round(10*time.Microsecond),
		l.Quantile(999).Round(10*time.Microsecond), l.Quantile(1000).Round(10*time.Microsecond),
		len(l.sorted), l.Failed)
}
