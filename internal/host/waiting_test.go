package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/statemachine"
)

func TestWhatIsThereIsTakenAtOnce(t *testing.T) {
	a := newAlone(t)
	a.put("it")
	a.wants(a.take("", 0), "it")
	a.wants(a.take("", 0), "must_wait")
	a.wants(a.take("k", 0), "nothing") // its answer is final, and repeated
	a.put("more")
	again := a.take("k", 0)
	if a.wants(again, "nothing"); !a.answers[again].Replayed {
		t.Error("a repeat was executed")
	}
}

// First come, first served, and nothing of it is in the log before.
func TestWhoWaitsIsServedInOrder(t *testing.T) {
	a := newAlone(t)
	first, second, third := a.take("", 1000), a.take("k", 1000), a.take("", 50)
	before := a.state.Point().Index
	for range 10 {
		a.tick()
	}
	if now := a.state.Point().Index; now != before {
		t.Errorf("%d entries were made for those who wait", now-before)
	}
	a.wants(third, "must_wait")
	a.wants(first, "")
	a.put("one")
	a.wants(first, "one")
	a.wants(second, "")
	a.put("two")
	a.wants(second, "two")
}

// When its time is over, a request with a key gets its final answer from the log, however long that
// takes.
func TestAFinalAnswerMayOutlastTheWait(t *testing.T) {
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

// The log had its answer, by which it was called, and has forgotten it: this node was away for
// longer than the retention. The log would execute the request as a new one.
func TestWhoWaitsIsNotExecutedAfterItsKeyIsForgotten(t *testing.T) {
	a := newAlone(t)
	x := a.take("k", 1000)
	a.host.callers.queues.onApplied([]statemachine.EntryDone{{
		Index: 1 << 40, Settled: []api.RequestID{{Key: "k"}},
	}})
	a.run()
	a.wants(x, "deadline_passed")
}

// A caller who seems to have left gets what is there, but does not wait for more.
func TestWhoSeemsToHaveLeftDoesNotWait(t *testing.T) {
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

func TestWhoWaitsIsAnsweredAtTheEnd(t *testing.T) {
	a := newAlone(t)
	stands, full := a.take("", 1000), a.take("k", 1000)
	for range 300 {
		full = a.take("", 1000)
	}
	a.wants(full, "overload")
	a.events.Cancelled = append(a.events.Cancelled, stands+2)
	a.run() // there is room for one more
	a.applierHangs = true
	looks := a.take("", 1000)
	a.events.Drain = true
	a.run()
	a.wants(stands, "draining")
	a.wants(looks, "")
	a.host.Abandon(a.now, &a.events)
	a.run()
	a.wants(looks, "draining")
}

// The applier is busy for longer than a request may take.
func TestALookHasADeadline(t *testing.T) {
	a := newAlone(t)
	a.applierHangs = true
	x := a.take("", 1<<20)
	for range 100 {
		a.tick()
	}
	a.wants(x, "no_leader")
	a.applierHangs = false
	a.run() // its answer finds nobody
	a.wants(x, "no_leader")
}

// A request that has its answer takes no more memory: a node serves for years.
func TestAnsweredRequestsAreForgotten(t *testing.T) {
	a := newAlone(t)
	for range 3 {
		a.put("it")
		a.wants(a.take("", 1000), "it")
	}
	if c := &a.host.callers; len(c.waiters)+len(c.reads) != 0 {
		t.Errorf("all have their answers, and %d requests are kept", len(c.waiters))
	}
}
