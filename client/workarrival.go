package client

import (
	"context"
	"fmt"
	"slices"
	"strconv"
)

// releaseSteps is how many steps the last arrival adds to its transaction.
const releaseSteps = 5

// writeArrivals writes results that all arrive at one fan-in. It fails with errNotAwaited if no job
// is pending, and with no_such_key if a part has already arrived, or if the fan-in has ended since
// its head was read.
func (w *worker) writeArrivals(ctx context.Context, batch []jobResult) error {
	var f fanIn
	err := retry(ctx, w.reportRetry, func(WriteOptions) (err error) {
		f, err = w.client.getFanIn(ctx, batch[0].commit.arrival.to)
		return err
	})
	if err != nil {
		return err
	}
	if f.Push == nil {
		return errNotAwaited
	}
	var reply struct {
		Succeeded bool
		Results   []struct{ Duplicate bool }
	}
	k := arrivalCall(&f, batch)
	err = retry(ctx, w.reportRetry, func(o WriteOptions) error {
		return w.writeBatch(ctx, batch, k, o, &reply)
	})
	push := len(reply.Results) - 2 // the put of the head follows it
	if err == nil && reply.Succeeded && push >= 0 && reply.Results[push].Duplicate {
		w.reportResult(batch[0], fmt.Errorf("%v has brought the last part, but the pending job %q of "+
			"stack %q was not added, because another job has that name", batch[0], f.name.unique,
			f.name.stack))
	}
	return err
}

// arrivalCall returns the transaction that enqueues the pending job if the batch has all its
// missing parts, and otherwise counts them.
func arrivalCall(f *fanIn, batch []jobResult) call {
	both := resultSteps(batch, f.ttl) // the pending job may need the results
	for _, r := range batch {
		both = append(both, Fields{"do": "delete", "key": f.markerKey(r.commit.arrival.part)})
	}
	var release []any
	for _, step := range f.endSteps() {
		release = append(release, step)
	}
	released := fanIn{ID: f.ID, Parts: f.Parts}
	release = append(release, f.Push.stepFor(f.name.stack),
		putStep(f.name.headKey(), marshalValue(released), f.ttl))
	countDown := []any{
		// The get fails if the counter has expired. The incr would create it again, without a TTL.
		Fields{"do": "get", "key": f.counterKey()},
		Fields{"do": "incr", "key": f.counterKey(), "by": -len(batch)},
	}
	return postJSON("/v1/txn", map[string][]any{
		"if":   {Fields{"key": f.counterKey(), "value": strconv.Itoa(len(batch))}},
		"then": slices.Concat(both, release),
		"else": slices.Concat(both, countDown),
	})
}
