package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// A client fences serial numbers that this node has not assigned yet. The requests that get them
// are proposed again under new numbers, with an idempotency key or without.
func TestFenceOfAFutureSerial(t *testing.T) {
	a := newAlone(t)
	fence := func(id api.RequestID) {
		r := api.Request{Kind: api.FenceRequest, Command: api.EncodeRequestID(nil, id)}
		a.wants(a.submit(r, nil), string(api.EncodeFate(nil, api.Fate{State: api.FateFenced})))
	}
	last := a.answers[a.put("it")].Serial
	for ahead := range uint64(3) {
		fence(api.RequestID{Node: 1, Boot: 1, Serial: last + 4 + ahead})
	}
	a.wants(a.put("more"), "put")
	last = a.answers[a.put("and more")].Serial
	for ahead := range uint64(3) {
		fence(api.RequestID{Node: 1, Boot: 1, Serial: last + 4 + ahead})
	}
	a.wants(a.take("k", 0), "it")
	fence(api.RequestID{Key: "l"})
	fenced := api.Request{Identity: api.Identity{Key: "l"}, Command: []byte("take")}
	a.wants(a.submit(fenced, nil), "fenced")
	a.wants(a.take("l", 1000), "fenced")
}

// A request that reaches the loop after its deadline never gets into the log.
func TestLateRequestIsNotProposed(t *testing.T) {
	a := newAlone(t)
	a.last++
	a.events.Writes = append(a.events.Writes,
		Write{Ticket: a.last, Request: api.Request{Command: []byte("put it")}, Until: a.now})
	a.run()
	a.wants(a.last, "deadline_passed")
	if serial := a.answers[a.last].Serial; serial != 0 {
		t.Errorf("it has the number %d", serial)
	}
}

// A node reports a request that is in progress there as pending, not as absent.
func TestRequestInProgressIsPending(t *testing.T) {
	a := newAlone(t)
	a.diskHangs = true
	x := a.submit(api.Request{Identity: api.Identity{Key: "log"}, Command: []byte("put it")}, nil)
	waits := func(key string) bool { return a.host.isPending(api.RequestID{Key: key}) }
	if waits("other") || !waits("log") {
		t.Error("only the proposed request must be pending")
	}
	a.diskHangs = false
	a.run()
	a.wants(x, "put")
	a.take("first", 1000)
	a.take("queue", 1000)
	for key, want := range map[string]api.FateState{
		"log": api.FateApplied, "queue": api.FatePending, "other": api.FateAbsent,
	} {
		if got := a.fateOf(api.RequestID{Key: key}); got != want {
			t.Errorf("%s is %v, not %v", key, got, want)
		}
	}
}

// A cancelled write is answered at once, even if its outcome is unknown.
func TestCancelledWriteIsAnswered(t *testing.T) {
	a := newAlone(t)
	a.diskHangs = true
	x := a.put("it")
	a.wants(x, "")
	a.events.Cancelled = append(a.events.Cancelled, x)
	a.run()
	a.wants(x, "outcome_unknown")
}
