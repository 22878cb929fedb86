package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

func TestWaitTakesAnAvailableItem(t *testing.T) {
	a := newAlone(t)
	a.put("it")
	a.wants(a.take("", 0), "it")
	a.wants(a.take("", 0), "must_wait")
	a.wants(a.take("k", 0), "nothing") // the answer is final, and is replayed
	a.put("more")
	again := a.take("k", 0)
	if a.wants(again, "nothing"); !a.answers[again].Replayed {
		t.Error("a duplicate was executed")
	}
}

// Waiters are served in order of arrival, and append nothing to the log while they sleep.
func TestWaitServesInOrder(t *testing.T) {
	a := newAlone(t)
	first, second, third := a.take("", 1000), a.take("k", 1000), a.take("", 50)
	before := a.state.Point().Index
	for range 10 {
		a.tick()
	}
	if now := a.state.Point().Index; now != before {
		t.Errorf("%d entries were appended for sleeping requests", now-before)
	}
	a.wants(third, "must_wait")
	a.wants(first, "")
	a.put("one")
	a.wants(first, "one")
	a.wants(second, "")
	a.put("two")
	a.wants(second, "two")
}

// When its wait ends, a request with an idempotency key gets its final answer from the log, however
// long that takes.
func TestWaitFinalAnswerMayComeLate(t *testing.T) {
	a := newAlone(t)
	served, late := a.take("a", 50), a.take("b", 50)
	a.put("it")
	a.diskHangs = true
	for range 6 {
		a.tick()
	}
	a.wants(served, "it")
	a.wants(late, "")
	a.diskHangs = false
	a.run()
	a.wants(late, "nothing")
}

// An entry resolved the request, but this node lagged for longer than the retention, so the stored
// reply is gone. The log would execute the request as a new one.
func TestWaitIsNotExecutedAfterItsKeyExpired(t *testing.T) {
	a := newAlone(t)
	x := a.take("k", 1000)
	a.host.callers.queues.onApplied([]statemachine.EntryDone{{
		Index: 1 << 40, Resolved: []api.RequestID{{Key: "k"}},
	}})
	a.run()
	a.wants(x, "deadline_passed")
}

// A cancelled request takes an item that is already there, but does not wait for one.
func TestWaitCancellation(t *testing.T) {
	a := newAlone(t)
	x := a.take("", 1000)
	a.events.Cancelled = append(a.events.Cancelled, x)
	a.run()
	a.wants(x, "deadline_passed")
	a.put("it")
	for _, want := range []string{"it", "deadline_passed"} {
		a.events.Cancelled = append(a.events.Cancelled, a.last+1) // with the request
		a.wants(a.take("", 1000), want)
	}
}

func TestWaitOverloadAndShutdown(t *testing.T) {
	a := newAlone(t)
	asleep, full := a.take("", 1000), a.take("k", 1000)
	for range 300 {
		full = a.take("", 1000)
	}
	a.wants(full, "overload")
	a.events.Cancelled = append(a.events.Cancelled, asleep+2)
	a.run() // there is room for one more
	a.applierHangs = true
	checking := a.take("", 1000)
	a.events.Drain = true
	a.run()
	a.wants(asleep, "draining")
	a.wants(checking, "")
	a.host.Abandon(a.now, &a.events)
	a.run()
	a.wants(checking, "draining")
}

// The applier is busy for longer than a request may take.
func TestWaitCheckTimesOut(t *testing.T) {
	a := newAlone(t)
	a.applierHangs = true
	x := a.take("", 1<<20)
	for range 100 {
		a.tick()
	}
	a.wants(x, "no_leader")
	a.applierHangs = false
	a.run() // the late result is ignored
	a.wants(x, "no_leader")
}

// An answered request must free its memory, because a node runs for years.
func TestWaitFreesAnsweredRequests(t *testing.T) {
	a := newAlone(t)
	for range 3 {
		a.put("it")
		a.wants(a.take("", 1000), "it")
	}
	a.wantsEmpty()
}
