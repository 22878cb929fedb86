package application

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// slowLog is a Node that takes a while for each write, and counts the panic reports.
type slowLog struct {
	delay   time.Duration
	mu      sync.Mutex
	reports map[stepID]int
}

func (l *slowLog) Status(context.Context, uint64) (api.Status, error) {
	return api.Status{NodeID: 1}, nil
}

func (l *slowLog) Query(context.Context, []byte, api.ReadOptions) api.ReadResult {
	return api.ReadResult{}
}

func (l *slowLog) Do(ctx context.Context, r api.Request) (api.Result, string) {
	report, isReport := decodePanicReport(r.Command)
	if !isReport {
		return api.Result{Outcome: api.Applied}, ""
	}
	select {
	case <-time.After(l.delay):
	case <-ctx.Done():
		return api.Result{Outcome: api.NotApplied}, ""
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reports[report.thing]++
	return api.Result{Outcome: api.Applied}, ""
}

// stopAfterPanics stops a node that has just had so many panics. It returns the number of reports
// in the log, the time of the stop, and the code with which the node then refuses a write.
func stopAfterPanics(panics int, delay time.Duration) (int, time.Duration, string) {
	i, log := newTable().NewInstance(), &slowLog{delay: delay, reports: map[stepID]int{}}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { i.Run(ctx, log) })
	synctest.Wait()
	for op := range uint64(panics) {
		i.panics.add(stepID{Op: op})
	}
	began := time.Now()
	cancel()
	running.Wait()
	code := ""
	if refused := i.panics.refuseWrite(); refused != nil {
		code = refused.Code
	}
	return len(log.reports), time.Since(began), code
}

func TestPanicQueueAtStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, took, code := stopAfterPanics(0, time.Second); took != 0 || code != "" {
			t.Errorf("without a panic, the stop takes %v, and writes get %q", took, code)
		}
		reports, took, code := stopAfterPanics(5000, 100*time.Millisecond)
		if reports != 5000 || took > time.Second || code != "draining" {
			t.Errorf("%d of 5000 reports in %v, and writes get %q", reports, took, code)
		}
		if _, took, _ := stopAfterPanics(5000, time.Hour); took != lastReportsTimeout {
			t.Errorf("without a majority, the stop takes %v", took)
		}
	})
}

func TestPanicQueueBounds(t *testing.T) {
	i := newTable().NewInstance()
	o := i.App.Operation("put")
	refusal := func() string {
		ask := func([]byte) []byte { return []byte{supported} }
		if refused := i.admitFunc(o)(o.Encode(&pair{}), ask); refused != nil {
			return refused.Code
		}
		return ""
	}
	for op := range uint64(maxQueuedReports) {
		if op == reportBacklog-1 && refusal() != "" || op == reportBacklog && refusal() != "overload" {
			t.Errorf("with %d unsent reports, a write gets %q", op, refusal())
		}
		if !i.panics.add(stepID{Op: op}) {
			t.Fatalf("report %d is dropped", op)
		}
	}
	if i.panics.add(stepID{}) {
		t.Error("the queue has no bound")
	}
	taken := uint64(0)
	for steps := i.panics.take(); len(steps) > 0; steps = i.panics.take() {
		if steps[0].Op != taken {
			t.Fatalf("report %d follows %d others", steps[0].Op, taken)
		}
		taken += uint64(len(steps))
	}
	if taken != maxQueuedReports || refusal() != "" {
		t.Errorf("after %d reports, a write gets %q", taken, refusal())
	}
}
