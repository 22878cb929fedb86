package host

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// newWaiter returns a waiter with the given ID, which may be zero.
func newWaiter(id api.RequestID) *waiter {
	return &waiter{step: querying, Write: Write{Request: api.Request{Identity: api.Identity{
		Key: id.Key, Session: id.Session, Seq: id.Seq,
	}}}}
}

// TestNoOfferIsLost runs a queue against a shelf from which other nodes take items too. When all
// attempts have ended, no item is left while a request sleeps.
func TestNoOfferIsLost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q waitQueues
		var all []*waiter
		items, index := 0, uint64(0)
		resolved := map[api.RequestID]bool{}
		pick := func() int { return rapid.IntRange(0, len(all)-1).Draw(t, "waiter") }
		leave := func(i int, took bool) {
			q.leave(all[i], took)
			all = append(all[:i:i], all[i+1:]...)
		}
		resolve := func(id api.RequestID) {
			if id != (api.RequestID{}) {
				resolved[id] = true
				q.resolve(index, id)
			}
		}
		name := func() api.RequestID {
			return rapid.SampledFrom([]api.RequestID{{}, {}, {Key: "a"}, {Key: "b"},
				{Session: 1, Seq: 1}, {Session: 1, Seq: 2}}).Draw(t, "name")
		}
		// try runs the attempt of a woken request, and calls meanwhile before it has the result.
		try := func(i int, meanwhile func()) {
			w := all[i]
			// The attempt has an entry of its own, or shares one with other requests.
			index += uint64(rapid.IntRange(0, 1).Draw(t, "entry"))
			at, found, duplicate := index, items > 0, resolved[w.id()]
			if found && !duplicate {
				items--
				resolve(w.id())
			}
			meanwhile()
			if found || duplicate {
				leave(i, !duplicate)
			} else {
				w.unseen = at
				q.sleep(w, at-1)
			}
		}
		push := func() {
			n := rapid.IntRange(1, 3).Draw(t, "items")
			items += n
			index += uint64(rapid.IntRange(0, 1).Draw(t, "entry"))
			q.offer(index, statemachine.Offer{Name: "shelf", Count: n})
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 8).Draw(t, "step") {
			case 0, 1:
				w := newWaiter(name())
				q.join(w, []string{"shelf"}, 0)
				all = append(all, w)
			case 2:
				push()
			case 3:
				items = max(0, items-1) // another node's
			case 4, 5:
				if len(all) > 0 {
					if i := pick(); all[i].step != sleeping {
						meanwhile := func() {}
						if rapid.Bool().Draw(t, "meanwhile") {
							meanwhile = push
						}
						try(i, meanwhile)
					}
				}
			case 6:
				if len(all) > 0 {
					leave(pick(), false) // its time is up, or its caller is gone
				}
			case 7:
				if len(all) > 0 {
					if i := pick(); all[i].step != sleeping {
						leave(i, false) // refused
					}
				}
			case 8:
				resolve(name()) // by a fence, or through another node
			}
		}
		for tried := true; tried; {
			tried = false
			for i := range all {
				if all[i].step != sleeping {
					try(i, func() {})
					tried = true
					break
				}
			}
		}
		for _, w := range all {
			if resolved[w.id()] {
				t.Fatalf("%v waits, and has its answer", w.id())
			}
		}
		if items > 0 && len(all) > 0 {
			t.Fatalf("%d items are there, and %d wait", items, len(all))
		}
		for len(all) > 0 {
			leave(0, false)
		}
		if len(q.byKey) != 0 || len(q.byID) != 0 {
			t.Fatalf("no request is left, but there are %d queues, %v", len(q.byKey), q.byID)
		}
	})
}

// addSleeper adds a request that was not ready before the first entry.
func addSleeper(q *waitQueues, id api.RequestID) *waiter {
	w := newWaiter(id)
	q.join(w, []string{"shelf"}, 0)
	w.unseen = 1
	q.sleep(w, 0)
	return w
}

func TestQueueWakesInOrder(t *testing.T) {
	var q waitQueues
	var all []*waiter
	for range 4 {
		all = append(all, addSleeper(&q, api.RequestID{}))
	}
	q.offer(1, statemachine.Offer{Name: "another", Count: 9})
	q.offer(2, statemachine.Offer{Name: "shelf", Count: 2})
	q.leave(all[0], false) // it took nothing, so the third gets its wake-up
	if woken := q.takeWoken(); !slices.Equal(woken, all[:3]) {
		t.Errorf("woken are %v", woken)
	}
}

// A request that is awake is not woken again until it sleeps.
func TestQueueWakesOnlySleepers(t *testing.T) {
	var q waitQueues
	w := newWaiter(api.RequestID{})
	q.join(w, []string{"shelf"}, 0)
	q.offer(1, statemachine.Offer{Name: "shelf", Count: 1})
	q.onRestored(1)
	if len(q.takeWoken()) != 0 {
		t.Error("it is woken during its readiness check")
	}
	w.unseen = 1
	q.sleep(w, 0) // it has not seen the offer that came meanwhile
	q.offer(2, statemachine.Offer{Name: "shelf", Count: 1})
	if woken := q.takeWoken(); len(woken) != 1 {
		t.Errorf("it is woken %d times, not once", len(woken))
	}
}

func TestQueueWakesAllRequestsOfAnEndedSession(t *testing.T) {
	var q waitQueues
	first := addSleeper(&q, api.RequestID{Session: 1, Seq: 1})
	second := addSleeper(&q, api.RequestID{Session: 1, Seq: 2})
	other := addSleeper(&q, api.RequestID{Session: 2, Seq: 1})
	q.resolve(1, api.RequestID{Session: 1})
	if first.step != woken || second.step != woken || other.step != sleeping {
		t.Error(first.step, second.step, other.step)
	}
}

func TestQueueWakesADuplicateOfAServedRequest(t *testing.T) {
	var q waitQueues
	first, other := addSleeper(&q, api.RequestID{Key: "k"}), addSleeper(&q, api.RequestID{Key: "l"})
	duplicate := addSleeper(&q, api.RequestID{Key: "k"})
	q.offer(1, statemachine.Offer{Name: "shelf", Count: 1})
	q.resolve(2, first.id())
	q.leave(first, true)
	if duplicate.step != woken || other.step != sleeping {
		t.Error(duplicate.step, other.step)
	}
	q.leave(duplicate, false) // it took nothing, but no offer had woken it
	if other.step != sleeping {
		t.Error("another request is woken without an offer")
	}
}

// A readiness check does not cover an entry that is applied while the check runs.
func TestQueueChecksAgainAfterAConcurrentEntry(t *testing.T) {
	var q waitQueues
	w := newWaiter(api.RequestID{})
	w.unseen = 1
	q.join(w, nil, 0)
	q.sleep(w, 0)
	q.onApplied([]statemachine.EntryDone{{Index: 1}})
	q.onApplied([]statemachine.EntryDone{{Index: 2}})
	if q.sleep(w, 1); w.step != woken {
		t.Error("the request sleeps, although entry 2 was not checked")
	}
	if q.sleep(w, 2); w.step != sleeping {
		t.Error("the request is woken, although nothing has changed")
	}
}
