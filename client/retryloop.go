package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// The retry loop of a call has these parts:
//
//   - This file, retryschedule.go and retryhedging.go choose when and where an attempt begins.
//   - retryattempt.go has one attempt, retryplan.go its time limits, and retryactivity.go its signs
//     of life. httpexchange.go sends its request.
//   - retryresults.go applies an attempt's result to the call, as retrypolicy.go decides.
//   - retryhistory.go and retrycauses.go build the call's error from the errors of its attempts.
//   - retrykeys.go and retrycopies.go track unknown outcomes after the call has ended.

// The backoff between rounds over all endpoints doubles from minBackoff to maxBackoff. The actual
// delay is random, between half the backoff and all of it, so that clients do not retry together.
const (
	minBackoff = 10 * time.Millisecond
	maxBackoff = 500 * time.Millisecond
)

// retryLoop is the state of a call from its first attempt to its result. It belongs to the caller's
// goroutine.
type retryLoop struct {
	client  *Client
	call    *call
	caller  context.Context
	ctx     context.Context // ends at the call's deadline
	cancel  context.CancelFunc
	history history

	rotation  rotation
	backoff   time.Duration
	notBefore time.Time // the end of a backoff, or of the time for connecting
	allBusy   *Error    // the call's error if Retry-After delays prevented every attempt
	connected *attempt  // has connected, so its endpoint gets the request next; may be nil
	reconnect *endpoint // to connect to next, because it had no idle connection; may be nil

	open       []*attempt // oldest first
	results    chan *attempt
	responding chan struct{} // see activity.onResponse
	goroutines sync.WaitGroup
	panicked   atomic.Pointer[any] // the first panic in one of the loop's goroutines

	slowestRefusal time.Duration // see refusalTime
	hedges         int32         // the ended hedges that count against the budget

	stopped    bool      // no further attempt begins
	awaitUntil time.Time // once stopped, until when open attempts may still answer
	decisive   *attempt  // the attempt that succeeded or got a final error; may be nil
	final      *Error    // the error that stopped the loop, if any; a timeout leaves it nil
}

// do sends a call until it has a final answer or its time is up.
func (c *Client) do(ctx context.Context, k call) (reply, *Error) {
	early := c.attemptEarly(ctx, &k)
	if early.endpoint != nil && early.err == nil {
		return early.reply, nil
	}
	k.longPoll.begin()
	l := &retryLoop{
		client: c, call: new(k), caller: ctx, history: history{began: early.began, mayBeApplied: k.again},
		rotation: rotation{pool: &c.pool, alone: k.alone}, backoff: minBackoff,
	}
	l.ctx, l.cancel = c.limit(ctx, &l.history, c.timeout+k.longPoll.wait-time.Since(early.began))
	defer l.close()
	switch {
	case early.endpoint != nil:
		e := l.rotation.try(early.endpoint)
		a := newAttempt(l.call, e.url, e, attemptPlan{timeout: c.timeout, isInline: true})
		a.sends = true
		a.err = early.err
		a.began = early.began
		l.handle(a)
	case l.ctx.Err() != nil:
		e := unreached("", false, l.ctx.Err())
		e.Detail = "The context ended before the request could be sent."
		l.history.note(l.ctx, e)
	case k.forgotten(): // the key is from an earlier call, and may have expired
		l.history.note(l.ctx, &Error{Code: codeOutcomeUnknown, Title: "Unknown outcome",
			Outcome: OutcomeUnknown, Detail: "An earlier attempt may have taken effect."})
		l.stop(l.history.cause)
	case k.endpoint != "":
		return c.ask(l.ctx, l.call, &l.history)
	}
	l.run()
	l.drain()
	l.chargeHedges()
	return l.result()
}

// run begins attempts and handles their results, until the call has an answer or can get none.
func (l *retryLoop) run() {
	for !l.hasSucceeded() && l.ctx.Err() == nil && l.panicked.Load() == nil {
		now := time.Now()
		superviseAt := l.supervise(now)
		next := l.nextAttemptAt()
		receiving := slices.IndexFunc(l.open, (*attempt).isReceiving)
		switch {
		// A successful response is arriving, and it overrides another node's error.
		case l.stopped && receiving >= 0:
			l.await(l.open[receiving].silentAt())
		case l.stopped && (l.openRequests() == 0 || !now.Before(l.awaitUntil)):
			return
		case l.stopped:
			l.await(l.awaitUntil)
		case now.Before(next):
			l.await(earliest(next, superviseAt))
		default:
			l.advance()
		}
	}
}

func (l *retryLoop) hasSucceeded() bool { return l.decisive != nil && l.decisive.err == nil }

// await waits until something happens to an open attempt, or at most until a time.
func (l *retryLoop) await(until time.Time) {
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case a := <-l.results:
		l.handle(a)
	case <-l.responding:
		l.keepOnlyResponses()
	case <-timer.C:
	case <-l.ctx.Done():
	}
}

// keepOnlyResponses cancels the other attempts while one is receiving a successful response. Their
// responses would only compete with it for bandwidth.
func (l *retryLoop) keepOnlyResponses() {
	isPromising := func(a *attempt) bool { return a.isReceiving() && !a.isOverdue }
	if !slices.ContainsFunc(l.open, isPromising) {
		return
	}
	for _, a := range l.open {
		if !a.isReceiving() {
			a.abandon()
		}
	}
}

// start runs do, the work of attempt a, on a new goroutine, or on this one if a.isInline is set.
// The loop handles the attempt's result when do has returned.
func (l *retryLoop) start(a *attempt, do func(context.Context)) {
	if a.isInline {
		do(l.ctx)
		l.handle(a)
		return
	}
	if l.results == nil {
		l.results = make(chan *attempt)
		l.responding = make(chan struct{}, 1)
	}
	a.ctx, a.cancel = context.WithCancel(l.ctx)
	a.onResponse = l.responding
	l.open = append(l.open, a)
	l.goroutines.Go(func() {
		l.catchPanic(func() { do(a.ctx) })
		a.cancel()
		l.results <- a
	})
}

// spawn runs a probe or a lookup on a goroutine.
func (l *retryLoop) spawn(do func()) { l.goroutines.Go(func() { l.catchPanic(do) }) }

// catchPanic calls do, and saves a panic, such as one in the user's HTTP transport. close raises it
// again on the caller's goroutine, which may recover from it.
func (l *retryLoop) catchPanic(do func()) {
	defer func() {
		if value := recover(); value != nil {
			l.panicked.CompareAndSwap(nil, new(value))
		}
	}()
	do()
}

// drain cancels the open attempts, and handles their results. A request that was sent leaves the
// outcome of a write unknown, unless its answer has just arrived.
func (l *retryLoop) drain() {
	if l.ctx.Err() == nil {
		for _, a := range l.open {
			a.abandon()
		}
	}
	for range l.open {
		<-l.results
	}
	for _, a := range slices.Clone(l.open) { // in the order in which they began, not ended
		l.handle(a)
	}
}

// close ends the lookups and probes that are left, and passes on a panic.
func (l *retryLoop) close() {
	l.cancel()
	l.goroutines.Wait()
	if value := l.panicked.Load(); value != nil {
		panic(*value)
	}
}

// ask sends a call to k.endpoint only. It retries if the node answers with a transient error, but
// not if there is no answer.
func (c *Client) ask(ctx context.Context, k *call, h *history) (reply, *Error) {
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		a := newAttempt(k, k.endpoint, nil, attemptPlan{timeout: timeLeft(ctx)})
		r, err := c.exchange(mayDial(ctx), a)
		if err == nil {
			return r, nil
		}
		c.pool.attribute(err, c.pool.find(k.endpoint))
		h.note(ctx, err)
		switch {
		case hasEnded(ctx) && !err.isFinal():
			return reply{}, h.giveUp(ctx, *k)
		case err.Status == 0 || err.Refused || !err.isRetryable():
			return reply{}, h.verdict(*k, err)
		}
		backOff(ctx, err.retryAfter, backoff)
		if timeLeft(ctx) < shortestAttempt {
			return reply{}, h.giveUp(ctx, *k)
		}
	}
}

// timeLeft returns the time until a context's deadline.
func timeLeft(ctx context.Context) time.Duration {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline)
}

// hasEnded reports whether ctx is done or past its deadline. Attempts time out by the clock, so one
// may fail before the context's own timer has fired.
func hasEnded(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || hasDeadline && !time.Now().Before(deadline)
}

// jitter returns a random duration from the upper half of a backoff.
func jitter(backoff time.Duration) time.Duration { return backoff/2 + rand.N(backoff/2) }

// backOff sleeps for atLeast plus backoff with jitter, or until ctx ends.
func backOff(ctx context.Context, atLeast, backoff time.Duration) {
	ctxtime.Sleep(ctx, atLeast+jitter(backoff))
}
