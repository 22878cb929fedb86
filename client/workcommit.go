package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A result with a commit travels in the same batches and refills as any other. Only arrivals need a
// transaction for each fan-in, because a transaction has one set of conditions. workrefusal.go
// handles the commits that the cluster refuses.

const (
	// maxCommitBytes bounds the values in a transaction of several results, so that it crosses a
	// narrow link within its timeout.
	maxCommitBytes = 256 << 10
	// A result is part of a refill only up to these steps and bytes, which bound the number of
	// refills that a batch needs.
	maxRefillSteps, maxRefillCommitBytes = 4, 4 << 10
	// maxParallelCalls bounds the connections that inParallel needs.
	maxParallelCalls = 64
)

// sealCommit returns what to write with r, the result of a job whose function has returned, or nil.
func (w *worker) sealCommit(j *Job, r jobResult, succeeded bool, began time.Time) *commit {
	c := j.staged.seal()
	if r.outcome == jobAcked && c.hasSuccessors() {
		w.reportLostSuccessors(r)
		c = commit{result: c.result}
	}
	if !succeeded {
		c = commit{}
	}
	if !j.staged.isUnrecorded && (succeeded || r.outcome == jobFailed) {
		c.record = &record{worker: w.Worker, began: began, ended: time.Now(), ttl: w.History}
	}
	if c.record == nil && !c.hasSuccessors() {
		return nil
	}
	c.job = j
	return new(c)
}

func (r jobResult) hasCommit() bool { return r.commit != nil }

func (r jobResult) hasArrival() bool { return r.commit != nil && r.commit.arrival.part != "" }

// size returns the number of r's transaction steps, and the bytes of their values.
func (r jobResult) size() (steps, bytes int) {
	c := r.commit
	if c == nil {
		return 1, 0
	}
	steps = 1 + len(c.pushes)
	for _, push := range c.pushes {
		bytes += len(push.Value)
	}
	if c.record != nil {
		steps++
		bytes += len(c.result) + len(r.cause)
	}
	if r.hasArrival() {
		steps++
	}
	return steps, bytes
}

// fitsRefill reports whether r may be sent in a refill.
func (r jobResult) fitsRefill() bool {
	steps, bytes := r.size()
	return r.outcome == jobDone && !r.hasArrival() && steps <= maxRefillSteps &&
		bytes <= maxRefillCommitBytes
}

// appendCommit appends the transaction steps of r's commit, except those of its arrival. The record
// lasts for at least minTTL.
func (r jobResult) appendCommit(steps []any, minTTL time.Duration) []any {
	for i := range r.commit.pushes {
		steps = append(steps, &r.commit.pushes[i])
	}
	if r.commit.record != nil {
		steps = append(steps, r.recordStep(minTTL))
	}
	return steps
}

// chunkResults divides a batch into transactions with limits on their results and their steps.
func chunkResults(batch []jobResult, resultLimit, stepLimit int) (chunks [][]jobResult) {
	for len(batch) > 0 {
		count := 1
		steps, bytes := batch[0].size()
		for _, r := range batch[1:min(len(batch), resultLimit)] {
			moreSteps, moreBytes := r.size()
			steps += moreSteps
			bytes += moreBytes
			if steps > stepLimit || bytes > maxCommitBytes {
				break
			}
			count++
		}
		chunks = append(chunks, batch[:count:count])
		batch = batch[count:]
	}
	return chunks
}

// planTransactions divides a batch into transactions of at most resultLimit results. In each,
// either all results arrive at one fan-in, or none arrives.
func planTransactions(batch []jobResult, resultLimit int) [][]jobResult {
	if !slices.ContainsFunc(batch, jobResult.hasArrival) {
		return chunkResults(batch, resultLimit, maxSteps)
	}
	var plain []jobResult
	arrivals := map[fanInName][]jobResult{}
	for _, r := range batch {
		if r.hasArrival() {
			arrivals[r.commit.arrival.to] = append(arrivals[r.commit.arrival.to], r)
		} else {
			plain = append(plain, r)
		}
	}
	chunks := chunkResults(plain, resultLimit, maxSteps)
	for _, group := range arrivals {
		chunks = append(chunks, chunkResults(group, resultLimit, maxSteps-releaseSteps)...)
	}
	return chunks
}

// inParallel calls do for each number below count, in up to maxParallelCalls goroutines, and waits
// for them.
func inParallel(count int, do func(int)) {
	var taken atomic.Int64
	var all sync.WaitGroup
	for range min(count, maxParallelCalls) {
		all.Go(func() {
			for i := int(taken.Add(1)); i <= count; i = int(taken.Add(1)) {
				do(i - 1)
			}
		})
	}
	all.Wait()
}

// writeBatch makes one call with a transaction of results. If that has a commit, the call does not
// wait for space, which would stall all the worker's acks, and returns errNoSpace instead. A single
// node may lack space too, so writeBatch first asks a majority of the endpoints.
func (w *worker) writeBatch(
	ctx context.Context, batch []jobResult, k call, o WriteOptions, out any,
) error {
	k.failsAtQuota = slices.ContainsFunc(batch, jobResult.hasCommit)
	for refusals := 1; ; refusals++ {
		_, err := w.client.write(ctx, k, o, out)
		e, ok := errors.AsType[*Error](err)
		if !ok || !k.failsAtQuota {
			return err
		}
		if e.Outcome == OutcomeUnknown {
			noteUnknownOutcome(batch)
			o.Key = e.RequestID
		}
		if cmp.Or(e.masked, e).Code != codeNoSpace {
			return err
		}
		if refusals > w.client.pool.size()/2 {
			return errNoSpace // an earlier attempt may yet be applied, but only one ack can be
		}
		w.client.pool.turnFrom(e.source)
	}
}

func noteUnknownOutcome(batch []jobResult) {
	for _, r := range batch {
		if r.commit.hasSuccessors() {
			r.commit.job.staged.mayBeCommitted.Store(true)
		}
	}
}
