package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// These tests wait as the operations of a service do: strictly, and without names.

func strictWait() *api.Wait { return &api.Wait{AtMostMs: 80, TimeoutMs: 100, Strict: true} }

func (a *alone) takeStrictly(key string, wait *api.Wait) replica.Ticket {
	return a.submit(api.Request{Identity: api.Identity{Key: key}, Command: []byte("take a")}, wait)
}

func (a *alone) pass(ms int) {
	for range ms / 10 {
		a.tick()
	}
}

func TestStrictWritesAreServedInOrderAtConstantCost(t *testing.T) {
	a := newBins(t)
	var all []replica.Ticket
	for i := range 100 {
		all = append(all, a.takeStrictly([]string{"", string(rune('A' + i))}[i%2], strictWait()))
	}
	queried, index := a.queried, a.state.Point().Index
	a.put("other")
	if checks, entries := a.queried-queried, a.state.Point().Index-index; checks != 1 || entries != 1 {
		t.Errorf("an unrelated write costs %d checks and %d entries", checks, entries)
	}
	for i := 0; i < len(all); i += 2 {
		a.wants(all[i], "")
		a.put("a a")
		a.wants(all[i], "a")
		a.wants(all[i+1], "a")
	}
	a.wantsEmpty()
}

func TestStrictTimeoutLeavesTheKeyUnused(t *testing.T) {
	a := newBins(t)
	x := a.takeStrictly("k", strictWait())
	index := a.state.Point().Index
	a.pass(90)
	a.wants(x, "")
	a.pass(10)
	if a.wants(x, "must_wait"); a.state.Point().Index != index {
		t.Error("the end of the wait went to the log")
	}
	retry := a.takeStrictly("k", strictWait())
	a.put("a")
	a.wants(retry, "a")
}

func TestStrictStartsNoAttemptInTheLastMoment(t *testing.T) {
	for _, ticked := range []bool{true, false} {
		a := newBins(t)
		late := a.takeStrictly("", strictWait())
		a.pass(70)
		next := a.takeStrictly("", strictWait())
		if a.now += 10; ticked {
			a.tick()
		}
		a.put("a")
		a.wants(next, "a")
		a.wants(late, "")
		a.pass(20)
		a.wants(late, "must_wait")
		a.wantsEmpty()
	}
}

func TestStrictDuplicateGetsTheOutcomeOfItsOriginal(t *testing.T) {
	a := newBins(t)
	original, other := a.takeStrictly("k", strictWait()), a.takeStrictly("l", strictWait())
	duplicate := a.takeStrictly("k", strictWait())
	a.put("a")
	a.wants(original, "a")
	a.wants(duplicate, "a")
	a.wants(a.takeStrictly("k", strictWait()), "a")
	a.wants(other, "")
	fence := api.EncodeRequestID(nil, api.RequestID{Key: "l"})
	a.submit(api.Request{Kind: api.FenceRequest, Command: fence}, nil)
	a.wants(other, "fenced")
	a.wantsEmpty()
}

func TestStrictAsksAdmitAfterSleeping(t *testing.T) {
	a := newBins(t)
	wait := strictWait()
	wait.Admit = func(ask func([]byte) []byte) api.Code {
		if string(ask([]byte("peek rollback"))) != "" {
			return api.CodeNeedsUpgrade
		}
		return ""
	}
	admitted, refused := a.takeStrictly("", wait), a.takeStrictly("", wait)
	a.put("a")
	a.wants(admitted, "a")
	a.put("rollback a")
	a.wants(refused, "needs_upgrade")
	a.wants(a.takeStrictly("", wait), "a") // the caller admits the first attempt itself
}

func TestStrictCancellation(t *testing.T) {
	a := newBins(t)
	checking, next := a.takeStrictly("", strictWait()), a.takeStrictly("", strictWait())
	a.diskHangs = true
	a.put("a")
	a.diskHangs, a.applierHangs = false, true
	a.run()
	a.applierHangs = false
	a.apply()
	a.cancel(checking) // in the same turn of the loop in which the entry wakes it
	a.wants(checking, "deadline_passed")
	a.wants(next, "a")

	a.put("a a")
	a.diskHangs = true
	abort := strictWait()
	abort.AbortOnCancel = true
	awaited, aborted := a.takeStrictly("", strictWait()), a.takeStrictly("", abort)
	a.cancel(awaited)
	a.wants(awaited, "")
	a.cancel(aborted)
	if r := a.answers[aborted]; r.Outcome == 0 || r.Outcome == api.Applied {
		t.Errorf("an aborted attempt is answered %+v", r)
	}
	a.diskHangs = false
	a.run()
	a.wants(awaited, "a")
	a.wantsEmpty()
}

func TestStrictReads(t *testing.T) {
	a := newBins(t)
	stale := api.ReadOptions{Consistency: api.Stale}
	readers := []replica.Ticket{
		a.peek("a", api.ReadOptions{}, strictWait()), a.peek("a", stale, strictWait()),
	}
	ahead := a.peek("a", api.ReadOptions{MinIndex: 1 << 40}, strictWait())
	cancelled := a.peek("a", api.ReadOptions{MinIndex: 1 << 40}, strictWait())
	large := a.peek("long", api.ReadOptions{MaxReply: 1}, strictWait())
	never := a.peek("b", stale, strictWait())
	a.cancel(cancelled)
	a.wants(cancelled, "deadline_passed")
	a.put("a long")
	for _, x := range append(readers, a.peek("a", stale, strictWait())) {
		a.wants(x, "a")
	}
	a.wants(large, "large_reply")
	a.wants(ahead, "")
	a.pass(100)
	a.wants(ahead, "must_wait")
	a.wants(never, "must_wait")
	a.wantsEmpty()
}

func TestStrictDrainAnswersAll(t *testing.T) {
	a := newBins(t)
	lapsed := a.takeStrictly("", strictWait())
	a.pass(80)
	write, read := a.takeStrictly("k", strictWait()), a.peek("a", api.ReadOptions{}, strictWait())
	a.events.Drain = true
	a.run()
	for _, x := range []replica.Ticket{lapsed, write, read} {
		a.wants(x, "draining")
	}
	a.wantsEmpty()
}
