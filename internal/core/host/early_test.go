package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// reserve starts a write that waits in the named queues as a worker's reserve does.
func (a *alone) reserve(queues ...string) replica.Ticket {
	return a.submit(api.Request{Command: []byte("take")},
		&api.Wait{Names: queues, Early: true, AtMostMs: 60_000, TimeoutMs: 1000})
}

// queueFeeder adds a write with the hint that it feeds the shelf to the events of the next turn.
func (a *alone) queueFeeder(r api.Request) replica.Ticket {
	a.last++
	feeds := func([]byte) []string { return []string{"shelf"} }
	a.events.Writes = append(a.events.Writes,
		Write{Ticket: a.last, Request: r, Until: a.now + 1000, Feeds: feeds})
	return a.last
}

func putOf(thing, key string) api.Request {
	return api.Request{Identity: api.Identity{Key: key}, Command: []byte("put " + thing)}
}

// entriesOf runs a turn with the queued events, and returns how many entries that has added.
func (a *alone) entriesOf() uint64 {
	before := a.state.Point().Index
	a.run()
	return a.state.Point().Index - before
}

func TestEarlyAttemptSharesTheEntryOfItsPush(t *testing.T) {
	a := newAlone(t)
	worker := a.reserve("shelf")
	a.queueFeeder(putOf("x", ""))
	if entries := a.entriesOf(); entries != 1 {
		t.Errorf("the push and the reserve took %d entries", entries)
	}
	a.wants(worker, "x")
	if left := len(a.host.callers.feeders); left > 0 {
		t.Errorf("the host keeps %d writes of an earlier turn", left)
	}
}

func TestEarlyAttemptIsOnlyForAFirstReserve(t *testing.T) {
	for name, waitFirst := range map[string]func(*alone){
		"a pop is first":          func(a *alone) { a.take("", 60_000) },
		"first in only one queue": func(a *alone) { a.reserve("other") },
	} {
		t.Run(name, func(t *testing.T) {
			a := newAlone(t)
			waitFirst(a)
			worker := a.reserve("shelf", "other")
			a.diskHangs = true
			a.queueFeeder(putOf("x", ""))
			a.run()
			if a.host.IsEarlyAttempt(worker-1) || a.host.IsEarlyAttempt(worker) {
				t.Error("a request makes an early attempt")
			}
		})
	}
}

func TestEarlyAttemptBehindDuplicatesAddsNoEntry(t *testing.T) {
	a := newAlone(t)
	a.submit(putOf("x", "k"), nil)
	a.wants(a.take("", 0), "x")
	first := a.reserve("shelf")
	second := a.reserve("shelf")
	for range 5 {
		a.queueFeeder(putOf("x", "k"))
		if entries := a.entriesOf(); entries != 1 {
			t.Errorf("a duplicate push took %d entries", entries)
		}
	}
	a.wants(first, "")
	a.put("y")
	a.wants(first, "y")
	a.wants(second, "")
}

// The node learns in one turn that the early attempt has found nothing, and that an item has come.
func TestEarlyAttemptKeepsItsPlace(t *testing.T) {
	a := newAlone(t)
	a.submit(putOf("x", "k"), nil)
	a.wants(a.take("", 0), "x")
	first := a.reserve("shelf")
	second := a.reserve("shelf")
	a.applierHangs = true
	a.queueFeeder(putOf("x", "k"))
	a.run()
	a.queueFeeder(putOf("y", ""))
	a.tick()
	a.applierHangs = false
	a.tick()
	a.wants(first, "y")
	a.wants(second, "")
}

func TestNoEarlyAttemptBehindACancelledPush(t *testing.T) {
	a := newAlone(t)
	worker := a.reserve("shelf")
	push := a.queueFeeder(putOf("x", ""))
	a.events.Cancelled = append(a.events.Cancelled, push)
	if entries := a.entriesOf(); entries != 0 {
		t.Errorf("%d entries were written", entries)
	}
	a.wants(worker, "")
}

func TestNoEarlyAttemptForAClientThatHasLeft(t *testing.T) {
	a := newAlone(t)
	worker := a.reserve("shelf")
	a.queueFeeder(putOf("x", ""))
	a.events.Cancelled = append(a.events.Cancelled, worker)
	a.run()
	a.wants(worker, string(api.CodeExpired))
	a.wants(a.take("", 0), "x")
}

// The push has used the node's memory for requests, so the replica refuses the early attempt.
func TestRefusedEarlyAttemptSleepsAgain(t *testing.T) {
	a := newAlone(t)
	worker := a.reserve("shelf")
	thing := string(make([]byte, a.host.replica.MaxInflightBytes()))
	a.queueFeeder(putOf(thing, ""))
	a.run()
	if got := a.answers[worker]; string(got.Reply) != thing {
		t.Errorf("the worker got %d bytes and the code %q", len(got.Reply), got.Code)
	}
}
