package application

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// A write that panicked must never take effect. But a later release that fixes the panic would
// execute the write when it replays the log, unless a majority of the nodes has reported the panic
// in the log (panics.go). So a node tries hard not to drop a report. It sends many reports at a
// time, refuses its callers' writes while too many reports are waiting, and sends the remaining
// reports before it stops.

const (
	concurrentReports = 1024 // reports that are sent together can share log entries

	// A node refuses writes while it has reportBacklog unsent reports. The writes of other nodes can
	// add more, up to maxQueuedReports, which take 24 MiB.
	reportBacklog    = 10_000
	maxQueuedReports = 1 << 20

	// lastReportsTimeout is how long a stopping node waits for its last reports to be applied.
	lastReportsTimeout = 3 * time.Second
	// recentPanicTime is how long a panic counts as recent. A node that begins to stop within this
	// time expects further panics, and so refuses writes.
	recentPanicTime = time.Minute
)

// panicQueue passes the IDs of steps that panicked from the state machine to the goroutine that
// reports them in the log.
type panicQueue struct {
	mu      sync.Mutex
	steps   []stepID
	lastAdd time.Time
	added   chan struct{} // signals that steps is not empty; its capacity is 1

	length   atomic.Int64 // len(steps), which refuseWrite reads without mu
	isClosed atomic.Bool  // the node refuses writes, as it is stopping after a recent panic
}

// queueReport queues the report of a step that has panicked on this node.
func (m *Machine) queueReport(id stepID) {
	if !m.instance.panics.add(id) && m.log != nil {
		m.log.Error("too many panics wait for their reports, so this one gets none: a release that "+
			"fixes the panic without a new version may execute this write", "op", id.Op)
	}
}

// add queues a step. It reports false if the queue is full.
func (q *panicQueue) add(id stepID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lastAdd = time.Now()
	if len(q.steps) == maxQueuedReports {
		return false
	}
	q.steps = append(q.steps, id)
	q.length.Add(1)
	select {
	case q.added <- struct{}{}:
	default:
	}
	return true
}

// take removes and returns the oldest steps, up to concurrentReports.
func (q *panicQueue) take() []stepID {
	q.mu.Lock()
	defer q.mu.Unlock()
	steps := q.steps[:min(len(q.steps), concurrentReports)]
	q.steps = q.steps[len(steps):]
	if len(q.steps) == 0 {
		q.steps = nil // releases the array
	}
	q.length.Store(int64(len(q.steps)))
	return steps
}

// report appends a report for each queued step to the log, until none is left or ctx is canceled.
func (q *panicQueue) report(ctx context.Context, n Node, node uint64) {
	for ctx.Err() == nil {
		steps := q.take()
		if len(steps) == 0 {
			return
		}
		var wg sync.WaitGroup
		for _, id := range steps {
			wg.Go(func() { Submit(ctx, n, panicReport{id, node}.command()) })
		}
		wg.Wait()
	}
}

// beginStop is called when the node begins to stop. If a step has panicked recently, it makes the
// node refuse writes. The node goes on serving for a moment after it has sent its last panic
// reports, so a write that panicked in that time would never be reported.
func (q *panicQueue) beginStop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.lastAdd.IsZero() && time.Since(q.lastAdd) < recentPanicTime {
		q.isClosed.Store(true)
	}
}

// reportLast sends the last reports of a node that stops.
func (q *panicQueue) reportLast(ctx context.Context, n Node, node uint64) {
	q.beginStop()
	if q.isClosed.Load() {
		// Wait for the writes in flight, by submitting a command that changes nothing in a running
		// cluster. The node applies its writes in order, so when this command is applied, those writes
		// have run, and their panics are in the queue.
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		n.Do(ctx, api.Request{Kind: api.MachineCommand, Command: []byte{kindStart}})
	}
	q.report(ctx, n, node)
}

// refuseWrite returns a refusal for a caller's write if the node could not be sure to report a
// panic of that write: the node is stopping after a recent panic, or has too many unsent reports.
// Otherwise it returns nil.
func (q *panicQueue) refuseWrite() *operation.Refusal {
	switch {
	case q.isClosed.Load():
		return &operation.Refusal{
			Status: 503, Code: string(api.CodeDraining), Title: "The node is shutting down",
			Detail: "The node is recording its last panics in the log, and then stops.",
			Next:   "Retry at another node.",
		}
	case q.length.Load() >= reportBacklog:
		return &operation.Refusal{
			Status: 503, Code: string(api.CodeOverload), Title: "Too many writes have panicked",
			Detail: "The node accepts writes again once it has recorded those panics in the log.",
			Next:   "Retry after a backoff. The log of each node shows where the writes panic.",
		}
	}
	return nil
}
