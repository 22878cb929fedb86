package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// A Persistent watch differs from a watch with List in two ways. Its reads and its stream are
// retried after every transient error, so an outage alone never interrupts a listing or loses a
// change. And ErrCompacted begins another listing, which also deletes the keys that are gone.

// persist yields the events of a Persistent watch. It returns nil when the caller wants no more.
func (w *watch) persist(ctx context.Context) error {
	w.known = map[string]bool{}
	onError := w.options.OnError
	if onError == nil {
		name := cmp.Or(w.options.Key, w.options.Prefix)
		onError = w.client.retryLogger(ctx, "watch", "the watch of", name)
	}
	var reporting sync.Mutex // a listing and its stream of changes can fail at the same time
	w.options.OnError = func(err error) {
		reporting.Lock()
		defer reporting.Unlock()
		onError(err)
	}
	for {
		err := w.listAndFollow(ctx)
		if !errors.Is(err, ErrCompacted) {
			return err
		}
		if !w.emit(Event{Type: EventGap}) {
			return nil
		}
		// Many watches meet the same gap, and a listing takes a read for each key.
		backOff(ctx, 0, maxBackoff)
	}
}

// track updates w.known with an event that the caller is about to receive.
func (w *watch) track(e *Event) {
	if w.known == nil {
		return
	}
	switch e.Type {
	case EventPut:
		w.known[e.Key] = true
	case EventDelete, EventExpire:
		delete(w.known, e.Key)
	}
}

// report passes on an error after which a Persistent watch continues.
func (w *watch) report(err error) {
	if w.options.Persistent {
		w.options.OnError(err)
	}
}

// readThroughOutages retries a read until it succeeds, fails permanently, or ctx ends.
func readThroughOutages[T any](
	ctx context.Context, w *watch, read func(context.Context) (T, error),
) (result T, err error) {
	attempt := func(ctx context.Context, _ WriteOptions) (err error) {
		result, err = read(ctx)
		return err
	}
	err = retryWithin(ctx, w.options.silence(), w.report, attempt)
	if err != nil && ctx.Err() != nil {
		return read(ctx) // which fails at once with the context's error, and not with the outage's
	}
	return result, err
}

func silentStream(endpoint string, timeout time.Duration) *Error {
	return &Error{
		Code: CodeNoAnswer, Title: "No response", Endpoint: endpoint,
		Outcome: OutcomeNotApplied, RetrySafe: true,
		Detail: fmt.Sprintf("%s has sent no event or heartbeat for %v.", endpoint, timeout),
		Next:   "If this recurs, check the node, and that no proxy buffers the response of /v1/watch.",
	}
}
