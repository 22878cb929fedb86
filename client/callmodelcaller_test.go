package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/client"
)

// modelCaller is a program with one client.
type modelCaller struct {
	*trial
	clientPlan
	retention  time.Duration
	client     *client.Client
	session    *client.Session // nil if it could not be opened
	operations []*operation
}

func newModelCaller(m *trial, name string, retention time.Duration) *modelCaller {
	c := &modelCaller{trial: m, clientPlan: drawClientPlan(m.random, retention), retention: retention}
	m.locked(func() { m.record("%s: %+v", name, c.clientPlan) })
	transport := routes{}
	var endpoints []string
	for i, o := range c.Outages {
		l := &link{trial: m, name: fmt.Sprint(name, "/node", i+1), latency: c.Latency[i], outage: o}
		l.onApply = l.recordExecution
		endpoints = append(endpoints, fmt.Sprint("127.0.0.1:", i+1))
		transport[endpoints[i]] = &route{l, c.IsTraced}
	}
	var err error
	c.client, err = client.New(client.Options{
		Endpoints: endpoints, Fixed: true, Timeout: c.Timeout, HTTP: &http.Client{Transport: transport},
	})
	m.check(err)
	for i := range operationsPerClient {
		op := &operation{operationPlan: drawOperationPlan(m.random, c.Timeout)}
		op.stack = fmt.Sprint(name, "-op", i+1)
		if op.Identity == inSession && !c.IsWarm {
			op.Identity = generatedKey
		}
		m.locked(func() { m.record("%s: %+v", op.stack, op.operationPlan) })
		c.operations = append(c.operations, op)
	}
	return c
}

func (c *modelCaller) run() {
	if c.IsWarm {
		var err error
		if c.session, err = c.client.OpenSession(c.Context()); err != nil {
			c.Error(err)
			return
		}
	}
	var running sync.WaitGroup
	for _, op := range c.operations {
		running.Go(func() { c.fillStack(op) })
		running.Go(func() { c.runOperation(op) })
	}
	running.Wait()
	if c.session != nil {
		_ = c.session.Close(c.Context()) // The outage may go on.
	}
	c.client.Close()
}

// fillStack gives an operation that is no push its items.
func (c *modelCaller) fillStack(op *operation) {
	if op.Kind == pushes {
		return
	}
	if _, err := c.direct.CreateStack(c.Context(), op.stack, client.WriteOptions{}); err != nil {
		c.Error(err)
	}
	time.Sleep(op.ItemsAt - c.elapsed())
	items := slices.Repeat([][]byte{op.value()}, popItems)
	if _, err := c.direct.Push(c.Context(), op.stack, items, client.PushOptions{}); err != nil {
		c.Error(err)
	}
}

// runOperation makes the first call of an operation, and then follows it up as the manual says.
func (c *modelCaller) runOperation(op *operation) {
	time.Sleep(op.Begin - c.elapsed())
	o := client.WriteOptions{NoKey: op.Identity == noKey}
	switch op.Identity {
	case ownKey:
		o.Key = op.stack
	case inSession:
		o.Session = c.session
	}
	op.isFenced = op.Kind == pops && op.CancelAfter > 0 // The client fences a cancelled pop.
	err := c.call(op, o, &callRecord{})
	failure, hasFailed := errors.AsType[*client.Error](err)
	switch {
	case op.Kind == reads:
	case op.Identity == noKey:
		if errors.Is(err, client.ErrUnknown) && failure.RequestID != "" {
			c.settle(op, failure, c.elapsed()+c.retention)
		}
	case op.FollowUp == forgets && op.Identity == ownKey && !hasFailed && !c.hasFault(duplicates):
		// Forget may fail, but no copy may be executed afterwards. It cannot know a proxy's copies.
		_ = c.client.Forget(c.Context(), o.Key)
	case errors.Is(err, client.ErrUnknown):
		c.resolve(op, o, failure)
	case hasFailed && op.Identity != inSession:
		c.call(op, client.WriteOptions{Key: failure.RequestID}, &callRecord{})
	}
}

// resolve follows up an unknown outcome.
func (c *modelCaller) resolve(op *operation, o client.WriteOptions, failure *client.Error) {
	window := failure.RepeatWithin
	if op.Identity == inSession {
		window = time.Minute // A session has no such limit.
		o.Seq = failure.Seq
	} else {
		o.Key = failure.RequestID
	}
	expiry := c.elapsed() + window
	time.Sleep(time.Microsecond) // so that no call begins in the instant of the expiry
	switch op.FollowUp {
	case retriesAtExpiry, settlesAtExpiry:
		var margin time.Duration
		c.locked(func() { margin = oneOf[time.Duration](c.random, 10, 150, 1500) * time.Millisecond })
		time.Sleep(window - margin)
	case retriesTooLate:
		time.Sleep(window + time.Second)
	}
	switch op.FollowUp {
	case settles, settlesAtExpiry, fencesAndRetries:
		c.settle(op, failure, expiry)
		if op.FollowUp != fencesAndRetries || c.elapsed() >= expiry {
			return
		}
	}
	for range 2 {
		isRetry := c.elapsed() < expiry || op.Identity == inSession
		err := c.call(op, o, &callRecord{isRetry: isRetry})
		if !errors.Is(err, client.ErrUnknown) || c.elapsed() >= expiry {
			return
		}
	}
}

// settle resolves an unknown outcome. Its answer counts only until the key expires.
func (c *modelCaller) settle(op *operation, failure *client.Error, expiry time.Duration) {
	op.isFenced = true
	fate, err := c.client.Settle(c.Context(), failure.RequestID)
	if err == nil && c.elapsed() < expiry {
		c.locked(func() { op.settled = fate.Outcome })
	}
}

// call makes one call of an operation, and checks what is known when it returns.
func (c *modelCaller) call(op *operation, o client.WriteOptions, call *callRecord) error {
	ctx, cancel := context.WithCancel(context.WithValue(c.Context(), callRecordKey{}, call))
	defer cancel()
	limit := c.Timeout + op.Wait
	isLimited := len(op.calls) == 0 && op.Deadline+op.CancelAfter > 0
	switch {
	case isLimited && op.Deadline > 0:
		ctx, cancel = context.WithTimeout(ctx, op.Deadline)
		defer cancel()
		limit = min(limit, op.Deadline)
	case isLimited:
		defer time.AfterFunc(op.CancelAfter, cancel).Stop()
		limit = min(limit, op.CancelAfter)
		if op.Kind == pops { // It is fenced, and then fetches its result.
			limit += fenceTime + c.Timeout
		}
	}
	c.locked(func() {
		call.operation = op
		call.began = c.elapsed()
		op.calls = append(op.calls, call)
		c.record("%s: call %d begins", op.stack, len(op.calls))
	})

	items, err := c.send(ctx, op, o)

	c.locked(func() {
		call.ended = c.elapsed()
		call.err = err
		c.record("%s: call %d returns %v", op.stack, len(op.calls), err)
		c.require(call.ended-call.began <= limit, "a call returns by its deadline")
		c.require(call.open == 0, "a call that has returned leaves no request open")
		c.checkItems(op, items, err)
		c.checkCost(call)
		c.checkAdvice(call)
		if !isLimited {
			c.checkProgress(call)
		}
	})
	return err
}

// send returns the items that a pop or a read has got.
func (c *modelCaller) send(ctx context.Context, op *operation, o client.WriteOptions) (
	[][]byte, error,
) {
	switch op.Kind {
	case pops:
		popped, err := c.client.Pop(ctx, op.stack, client.PopOptions{WriteOptions: o, Wait: op.Wait})
		return popped.Values, err
	case reads:
		top, err := c.client.Top(ctx, op.stack, client.ReadOptions{})
		return [][]byte{top.Value}, err
	}
	_, err := c.client.Push(ctx, op.stack, [][]byte{op.value()}, client.PushOptions{WriteOptions: o})
	return nil, err
}
