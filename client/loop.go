package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// The retry loop of a call has three parts:
//
//   - This file and schedule.go choose when the next attempt begins, and at which endpoint.
//   - attempt.go and exchange.go have what one attempt does, and plan.go its time limits.
//   - results.go applies an attempt's result to the call, as decision.go decides.

// The backoff between rounds over all endpoints grows from the first to the last, each drawn from
// its upper half so that many clients do not come at once.
const (
	firstPause = 10 * time.Millisecond
	lastPause  = 500 * time.Millisecond
)

// retryLoop is the state of a call from its first attempt to its result. It belongs to the caller's
// goroutine.
type retryLoop struct {
	client   *Client
	call     call
	ctx      context.Context // ends with the call's time
	cancel   context.CancelFunc
	progress attempts

	rotation  rotation
	backoff   time.Duration
	notBefore time.Time // the end of a backoff, or of the time for connecting
	allBusy   *Error    // the call's error if a round has ended before any attempt
	connected *attempt  // its endpoint gets the request next; may be nil
	reconnect *endpoint // had no idle connection for the request; may be nil

	open       []*attempt // oldest first
	results    chan *attempt
	responding chan struct{} // see activity.onResponse
	goroutines sync.WaitGroup

	slowestRefusal time.Duration // see refusalTime

	stopped    bool      // no further attempt begins
	awaitUntil time.Time // once stopped, until when open attempts may still answer
	answer     *attempt  // has succeeded; may be nil
	final      *Error    // has ended the call; nil if the call has succeeded, or its time is up
}

// do sends a call until it has a final answer or its time is up.
func (c *Client) do(ctx context.Context, k call) (reply, *Error) {
	early := c.attemptEarly(ctx, &k)
	if early.endpoint != nil && early.err == nil {
		return early.reply, nil
	}
	k.longPoll.begin()
	k.caller = ctx
	l := &retryLoop{
		client: c, call: k, progress: attempts{began: early.began, doubt: k.again},
		rotation: rotation{pool: &c.pool, alone: k.alone}, backoff: firstPause,
	}
	l.ctx, l.cancel = c.limit(ctx, &l.progress, c.timeout+k.longPoll.wait-time.Since(early.began))
	defer l.close()
	switch {
	case early.endpoint != nil:
		a := &attempt{endpoint: l.rotation.try(early.endpoint), sends: true, err: early.err}
		a.began = early.began
		l.handle(a)
	case l.ctx.Err() != nil:
		e := unreached("", false, l.ctx.Err())
		e.Detail = "The context ended before the request could be sent."
		l.progress.note(l.ctx, e)
	case k.forgotten(): // an earlier call's key
		l.progress.note(l.ctx, &Error{Code: codeOutcomeUnknown, Title: "Unknown outcome",
			Outcome: OutcomeUnknown, Detail: "An earlier attempt may have taken effect."})
		l.end(l.progress.cause, time.Time{})
	case k.endpoint != "":
		return c.ask(l.ctx, k, &l.progress)
	}
	l.run()
	l.drain()
	return l.result()
}

// run begins attempts and handles their results, until the call has an answer or can get none.
func (l *retryLoop) run() {
	for l.answer == nil && l.ctx.Err() == nil {
		now := time.Now()
		next := l.nextAttemptAt()
		switch {
		case l.stopped && slices.ContainsFunc(l.open, (*attempt).isReceiving):
			l.await(l.allSilentAt()) // the call has succeeded, whatever another node has answered
		case l.stopped && (l.openRequests() == 0 || !now.Before(l.awaitUntil)):
			return
		case l.stopped:
			l.await(l.awaitUntil)
		case now.Before(next):
			l.await(next)
		default:
			l.advance()
		}
	}
}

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

// keepOnlyResponses cancels the other attempts while one receives a successful response. Their
// responses would only take the link from it.
func (l *retryLoop) keepOnlyResponses() {
	if !slices.ContainsFunc(l.open, (*attempt).isReceiving) {
		return
	}
	for _, a := range l.open {
		if !a.isReceiving() {
			a.abandon()
		}
	}
}

// background runs the rest of an attempt on a goroutine. The loop receives the attempt when do has
// returned.
func (l *retryLoop) background(a *attempt, do func(context.Context)) {
	if l.results == nil {
		l.results = make(chan *attempt)
		l.responding = make(chan struct{}, 1)
	}
	ctx, cancel := context.WithCancel(l.ctx)
	a.cancel = cancel
	a.onResponse = l.responding
	l.open = append(l.open, a)
	if a.probes {
		l.goroutines.Go(func() { l.client.probe(ctx, a) })
	}
	l.goroutines.Go(func() {
		do(ctx)
		cancel()
		l.results <- a
	})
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
	for _, a := range slices.Clone(l.open) { // oldest first, whichever has ended first
		l.handle(a)
	}
}

// close ends the lookups and probes that are left.
func (l *retryLoop) close() {
	l.cancel()
	l.goroutines.Wait()
}

// ask asks the one endpoint that a call is for. A node that answers, but not yet, is asked again.
func (c *Client) ask(ctx context.Context, k call, progress *attempts) (reply, *Error) {
	for backoff := firstPause; ; backoff = min(2*backoff, lastPause) {
		r, err := c.exchange(mayDial(ctx), k, k.endpoint, timeLeft(ctx))
		if err == nil {
			return r, nil
		}
		c.pool.attribute(err, c.pool.find(k.endpoint))
		progress.note(ctx, err)
		switch {
		case hasEnded(ctx) && !err.final():
			return reply{}, progress.giveUp(ctx, k)
		case err.Status == 0 || err.Refused || !err.mayPass():
			return reply{}, progress.verdict(k, err)
		}
		rest(ctx, err.retryAfter, backoff)
		if timeLeft(ctx) < shortestAttempt {
			return reply{}, progress.giveUp(ctx, k)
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

// rest sleeps for a time, and then for a backoff with jitter.
func rest(ctx context.Context, atLeast, backoff time.Duration) {
	sleep(ctx, atLeast+jitter(backoff))
}

// sleep waits for a time, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
