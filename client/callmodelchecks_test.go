package client_test

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/drystone-store/drystone/client"
)

// checkItems checks what a read or a pop has returned.
func (c *modelCaller) checkItems(op *operation, items [][]byte, err error) {
	switch {
	case op.Kind == reads && err != nil:
		c.require(errors.Is(err, client.ErrNotApplied), "a failed read is not applied")
	case op.Kind == pushes || err != nil:
	case op.Kind == reads || len(op.executions) > 0 && op.executions[len(op.executions)-1].hasEffect:
		c.require(len(items) == 1 && bytes.Equal(items[0], op.value()), "a call returns its item")
	default:
		c.require(len(items) == 0, "a pop returns no item that it has not taken")
	}
}

// checkAdvice checks the fields of an unknown outcome by which a program decides on a retry.
func (c *modelCaller) checkAdvice(call *callRecord) {
	failure, _ := errors.AsType[*client.Error](call.err)
	if !errors.Is(call.err, client.ErrUnknown) {
		return
	}
	switch call.Identity {
	case noKey:
		c.require(!failure.RetrySafe, "a write without an identity is not safe to retry")
	case inSession:
		c.require(failure.RetrySafe && failure.Seq != 0, "a write in a session is safe to retry")
	default:
		shortest := c.retention - (call.ended - call.calls[0].began)
		c.require(failure.RepeatWithin >= shortest, "RepeatWithin is the rest of the retention")
		if n := len(call.executions); n > 0 && failure.RepeatWithin > 0 {
			expiry := call.executions[n-1].at + c.retention
			isNewWrite := !call.isRetry && len(call.calls) > 1
			c.require(call.ended+failure.RepeatWithin <= expiry || isNewWrite,
				"the key is stored until the end of RepeatWithin")
		}
		c.require(failure.RetrySafe || shortest < time.Second, "a stored key is safe to retry")
		c.require(!failure.RetrySafe || failure.RepeatWithin > 0, "an expired key is unsafe to retry")
	}
}

// checkCost checks that a call does not flood the cluster.
func (c *modelCaller) checkCost(call *callRecord) {
	const maxBackoff = 250 * time.Millisecond // at least this long, after the first rounds
	rounds := 8 + int((call.ended-call.began)/maxBackoff)
	c.require(len(call.copies) <= 2*rounds*len(c.Outages), "a call backs off between its rounds")
	meetsCall := func(o outage) bool { return o.From <= call.ended && o.Until >= call.began }
	if !slices.ContainsFunc(c.Outages, meetsCall) && call.Kind != pops {
		c.require(len(call.requests()) <= 1, "without a fault, a call sends one request")
	}
}

// checkProgress checks the result of a call that has had all of its time.
func (c *modelCaller) checkProgress(call *callRecord) {
	hasKey := call.Kind != reads && call.Identity != inSession && call.Identity != noKey
	firstSent := call.began
	if call.isRetry {
		firstSent = call.calls[0].began
	}
	mayExpire := hasKey && call.ended-firstSent > c.retention-200*time.Millisecond
	// A write without an identity cannot leave a node that holds it, or may have applied it.
	isStuck := call.Kind != reads && call.Identity == noKey &&
		(errors.Is(call.err, client.ErrUnknown) || c.hasFault(isCutOff))
	if c.hasFault("") && !call.isFenced && !mayExpire && !isStuck {
		c.require(call.err == nil, "a call succeeds if one endpoint stays healthy")
	}
	mayHaveArrived := func(o outage) bool {
		refusals := []fault{refuses, refusesConnections, isOverloaded, isCutOff}
		return o.Fault != "" && !slices.Contains(refusals, o.Fault)
	}
	if !slices.ContainsFunc(c.Outages, mayHaveArrived) && !call.isRetry {
		c.require(!errors.Is(call.err, client.ErrUnknown),
			"a call that the nodes only refuse begins no attempt that it cannot finish")
	}
}

// checkWrites compares the ledger with the store's content.
func (c *modelCaller) checkWrites() {
	for _, op := range c.operations {
		if op.Kind == reads {
			continue
		}
		stack, _, err := c.direct.GetStack(c.Context(), op.stack, client.ReadOptions{})
		if !errors.Is(err, client.ErrNoSuchStack) {
			c.check(err)
		}
		effects := int(stack.Size)
		if op.Kind == pops {
			effects = popItems - effects
		}
		c.locked(func() { c.checkWrite(op, effects, c.retention) })
	}
}

// checkWrite checks a write after its last copy has arrived. effects is what the store shows.
func (m *trial) checkWrite(op *operation, effects int, retention time.Duration) {
	require := func(holds bool, property string) {
		if !holds {
			m.record("%s breaks the next property", op.stack)
		}
		m.require(holds, property)
	}
	for i, e := range op.executions {
		if e.hasEffect {
			effects--
		}
		if i == 0 {
			continue
		}
		earlier := op.executions[i-1]
		require(op.FollowUp == forgets || e.at-earlier.at >= retention-time.Millisecond,
			"a write is executed once within the retention")
		isLate := e.wasHeld && e.at-earlier.at >= retention // No client can prevent that.
		require(isLate || e.call != earlier.call, "a call takes effect once")
		require(isLate || !e.call.isRetry, "a retry within RepeatWithin is no second write")
	}
	require(effects == 0, "the stack shows each execution, and nothing else")

	// A fence expires too, so a link can hold a copy until it is executed after all.
	outlivedFence := op.isFenced && len(op.executions) > 0 && op.executions[0].wasHeld &&
		op.executions[0].at-op.calls[0].began >= retention
	for i, call := range op.calls {
		own := op.executed(func(c *callRecord) bool { return c == call })
		soFar := op.executed(func(c *callRecord) bool { return slices.Contains(op.calls[:i+1], c) })
		switch {
		case call.err == nil:
			require(soFar > 0, "a write that succeeds was executed")
		case errors.Is(call.err, client.ErrNotApplied):
			require(own == 0 || outlivedFence,
				"after ErrNotApplied, nothing that the call has sent takes effect")
			require(!call.isRetry || soFar == 0 || outlivedFence,
				"a failed retry leaves the outcome unknown")
		default:
			require(errors.Is(call.err, client.ErrUnknown), "a failed write is unknown or not applied")
			isUnanswered := func(s *sentCopy) bool { return !s.isRefused }
			require(call.isRetry || slices.ContainsFunc(call.requests(), isUnanswered),
				"a write whose requests were all refused is not applied")
		}
	}

	switch op.settled {
	case client.OutcomeApplied:
		require(len(op.executions) > 0, "a write that Settle reports as applied was executed")
	case client.OutcomeFenced:
		require(len(op.executions) == 0 || outlivedFence,
			"a write that Settle has fenced is never executed")
	default:
		require(op.settled == "", "Settle finds the outcome within RepeatWithin")
	}
}
