package client

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A refill is a transaction that acknowledges jobs, and reserves the next job for each of their
// worker slots. A worker with a backlog thus waits for one commit between two jobs, instead of two.
// It still has no more leases than slots, and a slot's next job starts after the acknowledgement.
//
// A nack is never part of a refill, because the same worker would take the returned job again,
// ahead of all waiting workers. A worker with a limit of one delivery sends no refills: if it lost
// a reply, the reserved jobs would become dead letters without having run.

const (
	// refillBytes bounds the size of a refill. A node executes a transaction up to this cost in bytes
	// at the first attempt. A larger one takes a second commit, and its acknowledgements may have to
	// wait for memory.
	refillBytes = 32 << 10
	// refillOverhead is a little more than the bytes that each worker slot adds to a refill, apart
	// from names and values.
	refillOverhead = 128
	// maxRefills is how many refills a batch of results may have.
	maxRefills = 32
	// minSplitSlots is the minimum number of worker slots per refill if a batch must be split into
	// several refills. They are sent concurrently, so smaller refills would need far more connections
	// than the acknowledgements alone.
	minSplitSlots = maxSteps / 2
)

// observeReserve adapts the next requests to the reply to a reserve or a refill.
func (w *worker) observeReserve(asked int, items []ReservedItem, transfer time.Duration) {
	w.fetchLimit.observe(len(items), transfer)
	if len(items) < asked { // there is no backlog
		w.refillSlots.Store(0)
		return
	}
	cost := 0
	for _, item := range items {
		// Each worker slot adds the cost of two jobs: the finished one and the next.
		cost += 2*(len(item.Stack)+len(item.Value)+len(item.Unique)) + len(w.Worker) + refillOverhead
	}
	w.refillSlots.Store(int64(min(refillBytes/(cost/asked), maxSteps-1)))
}

// planRefills divides a batch into the acknowledgements of each refill, and the other results.
func (w *worker) planRefills(batch []jobResult) (refills [][]jobResult, others []jobResult) {
	size := int(w.refillSlots.Load())
	if size < min(len(batch), minSplitSlots) || w.MaxDeliveries == 1 || w.stopping() {
		return nil, batch
	}
	acks := make([]jobResult, 0, min(len(batch), w.fetchLimit.get(), maxRefills*size))
	for _, r := range batch {
		if r.fitsRefill() && len(acks) < cap(acks) {
			acks = append(acks, r)
		} else {
			others = append(others, r)
		}
	}
	return chunkResults(acks, size, maxSteps-1), others
}

// startRefills sends each refill in a goroutine of group. It returns a function that waits for the
// refills, but only for as long as a reply should take. If they take longer, as when the jobs have
// become larger, that function turns refills off. The wait is limited because it holds up later
// results, whose leases are no longer renewed.
func (w *worker) startRefills(
	ctx context.Context, group *sync.WaitGroup, refills [][]jobResult,
) (wait func()) {
	if len(refills) == 0 {
		return func() {}
	}
	done := make(chan struct{}, len(refills))
	for _, acks := range refills {
		group.Go(func() {
			w.refill(ctx, acks)
			done <- struct{}{}
		})
	}
	timeout := time.NewTimer(w.fetchLimit.budget)
	return func() {
		defer timeout.Stop()
		for range refills {
			select {
			case <-done:
			case <-timeout.C:
				w.refillSlots.Store(0)
				w.fetchLimit.reset()
				return
			}
		}
	}
}

// refill acknowledges jobs, starts the next ones, and frees the worker slots that got no new job.
func (w *worker) refill(ctx context.Context, acks []jobResult) {
	sent := continuousNow()
	items, err := w.acknowledge(ctx, acks)
	w.handleBatchReply(ctx, acks, err)
	if len(items) > 0 && !w.startJobs(items, sent) {
		w.returnJobs(ctx, items)
	}
	w.freeSlots(len(acks) - len(items))
}

// returnJobs returns jobs that have not started, uncounted.
func (w *worker) returnJobs(ctx context.Context, items []ReservedItem) {
	var batch []jobResult
	for _, item := range items {
		batch = append(batch, newResult(item, jobReturned))
	}
	w.sendBatch(ctx, batch)
}

// acknowledge sends acks in a refill. It returns the newly reserved jobs, or the error of the
// acknowledgements. If the refill fails or is slow, its reserve step may be the cause, so
// acknowledge also sends the acknowledgements in a request of their own. At most one of the two
// requests is applied.
func (w *worker) acknowledge(ctx context.Context, acks []jobResult) ([]ReservedItem, error) {
	ctx, onConfirmed := context.WithCancel(ctx)
	defer onConfirmed()
	alone := make(chan error, 1)
	stopFallback := w.scheduleFallback(func() {
		err := w.writeResults(ctx, acks)
		if err == nil {
			onConfirmed()
		}
		alone <- err
	})
	items, err := w.sendRefill(ctx, acks)
	isSentAlone := !stopFallback()
	switch {
	case isSentAlone && err == nil:
		onConfirmed()
		<-alone
	case isSentAlone:
		err = <-alone
	case err != nil && !errors.Is(err, ErrLeaseLost) && ctx.Err() == nil:
		err = w.writeResults(ctx, acks)
	}
	return items, err
}

// scheduleFallback runs send in a new goroutine once a refill is slow: by default after 2.5 s, and
// with a lease of 1 s after 250 ms. If the worker stops, send starts within half of cleanupTimeout,
// so that it has the other half to finish. The caller must call stop, which returns false if send
// has started.
func (w *worker) scheduleFallback(send func()) (stop func() bool) {
	waiting, endWait := context.WithTimeout(context.Background(), 2*w.fetchLimit.budget)
	ignoreStop := context.AfterFunc(w.taking, func() { time.AfterFunc(cleanupTimeout/2, endWait) })
	preventSend := context.AfterFunc(waiting, send)
	return func() bool {
		defer endWait()
		ignoreStop()
		return preventSend()
	}
}

// sendRefill sends a refill, and returns the jobs that it has reserved. It keeps retrying while the
// worker stops, as for any other result, so that the worker can return those jobs uncounted. But it
// does not fetch a reply again that arrived too slowly, if the worker is stopping or
// abandonsSlowReply gives the reply up.
func (w *worker) sendRefill(ctx context.Context, acks []jobResult) ([]ReservedItem, error) {
	var reply refillReply
	var transfer time.Duration
	k := w.refillCall(acks)
	k.transfer = &transfer
	send := func(ctx context.Context, o WriteOptions) error {
		err := w.writeBatch(ctx, acks, k, o, &reply)
		if w.abandonsSlowReply(len(acks), err) || isCutShort(err) && w.stopping() {
			return nil // the reply began with status 200, so the acknowledgements were applied
		}
		return err
	}
	err := retryWithin(ctx, w.Lease, w.reportRetry, send)
	w.observeReserve(len(acks), reply.items, transfer)
	return reply.items, err
}

func (w *worker) refillCall(acks []jobResult) call {
	o := w.reserveOptions()
	reserve := struct {
		Do string `json:"do"`
		reserveBody
	}{"reserve", o.body(0)}
	reserve.Count = uint64(len(acks))
	reserve.Stacks, reserve.NameEncoding = encodeStacks(w.stacks)
	k := stepsCall(append(resultSteps(acks, 0), reserve))
	k.headers = o.headers()
	return k
}

// refillReply is the JSON of the reply to a refill.
type refillReply struct {
	Results []reservedReply `json:"results"`

	items []ReservedItem
}

// convert sets items from the result of the last step.
func (r *refillReply) convert() error {
	if len(r.Results) == 0 {
		return nil
	}
	last := &r.Results[len(r.Results)-1]
	err := last.convert()
	r.items = last.items
	return err
}
