package host

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/api"
)

// named is a waiter with a key or in a session, or with neither.
func named(id api.RequestID) *waiter {
	return &waiter{step: querying, Submit: Submit{Request: api.Request{Identity: api.Identity{
		Key: id.Key, Session: id.Session, Seq: id.Seq,
	}}}}
}

// TestNoOfferIsLost plays a queue against a shelf that others, on other nodes, take from too: once
// nobody tries any more, nothing is left on the shelf while somebody waits.
func TestNoOfferIsLost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q waitQueues
		var all []*waiter
		items, index := 0, uint64(0)
		settled := map[api.RequestID]bool{}
		pick := func() int { return rapid.IntRange(0, len(all)-1).Draw(t, "waiter") }
		leave := func(i int, took bool) {
			q.leave(all[i], took)
			all = append(all[:i:i], all[i+1:]...)
		}
		settle := func(id api.RequestID) {
			if id != (api.RequestID{}) {
				settled[id] = true
				q.resolve(index, id)
			}
		}
		name := func() api.RequestID {
			return rapid.SampledFrom([]api.RequestID{{}, {}, {Key: "a"}, {Key: "b"},
				{Session: 1, Seq: 1}, {Session: 1, Seq: 2}}).Draw(t, "name")
		}
		// try is what a request does when it is woken, with what happens meanwhile.
		try := func(i int, meanwhile func()) {
			w := all[i]
			// An entry of its own, or one with what happens meanwhile behind it.
			index += uint64(rapid.IntRange(0, 1).Draw(t, "entry"))
			at, found, repeats := index, items > 0, settled[w.id()]
			if found && !repeats {
				items--
				settle(w.id())
			}
			meanwhile()
			if found || repeats {
				leave(i, !repeats)
			} else {
				w.unseen = at
				q.sleep(w, at-1)
			}
		}
		push := func() {
			n := rapid.IntRange(1, 3).Draw(t, "items")
			items += n
			index += uint64(rapid.IntRange(0, 1).Draw(t, "entry"))
			q.offer(index, "shelf", n)
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 8).Draw(t, "step") {
			case 0, 1:
				w := named(name())
				q.join(w, []string{"shelf"})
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
				settle(name()) // by a fence, or through another node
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
			if settled[w.id()] {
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
			t.Fatalf("nobody is left, and there are %d queues, %v", len(q.byKey), q.byID)
		}
	})
}

// joined is a request that has looked in vain, and waits for the newest offer to come.
func joined(q *waitQueues, id api.RequestID) *waiter {
	w := named(id)
	q.join(w, []string{"shelf"})
	w.unseen = 1
	q.sleep(w, 0)
	return w
}

func TestTheFirstInLineIsWokenFirst(t *testing.T) {
	var q waitQueues
	var all []*waiter
	for range 4 {
		all = append(all, joined(&q, api.RequestID{}))
	}
	q.offer(1, "another", 9)
	q.offer(2, "shelf", 2)
	q.leave(all[0], false) // without having tried: the third is woken for it
	if woken := q.takeWoken(); !slices.Equal(woken, all[:3]) {
		t.Errorf("woken are %v", woken)
	}
}

// TestNobodyIsWokenTwice: until it sleeps again.
func TestNobodyIsWokenTwice(t *testing.T) {
	var q waitQueues
	w := named(api.RequestID{})
	q.join(w, []string{"shelf"})
	q.offer(1, "shelf", 1)
	q.onRestored(1)
	if len(q.takeWoken()) != 0 {
		t.Error("it is woken while it looks")
	}
	w.unseen = 1
	q.sleep(w, 0) // what was offered meanwhile it has not seen
	q.offer(2, "shelf", 1)
	if woken := q.takeWoken(); len(woken) != 1 {
		t.Errorf("it is woken %d times, not once", len(woken))
	}
}

// TestAllOfASessionAreWokenWhenItEnds: it has no answer for any number any more.
func TestAllOfASessionAreWokenWhenItEnds(t *testing.T) {
	var q waitQueues
	first := joined(&q, api.RequestID{Session: 1, Seq: 1})
	second := joined(&q, api.RequestID{Session: 1, Seq: 2})
	other := joined(&q, api.RequestID{Session: 2, Seq: 1})
	q.resolve(1, api.RequestID{Session: 1})
	if first.step != woken || second.step != woken || other.step != sleeping {
		t.Error(first.step, second.step, other.step)
	}
}

func TestARepeatIsWokenWhenTheFirstIsServed(t *testing.T) {
	var q waitQueues
	first, other := joined(&q, api.RequestID{Key: "k"}), joined(&q, api.RequestID{Key: "l"})
	repeat := joined(&q, api.RequestID{Key: "k"})
	q.offer(1, "shelf", 1)
	q.resolve(2, first.id())
	q.leave(first, true)
	if repeat.step != woken || other.step != sleeping {
		t.Error(repeat.step, other.step)
	}
	q.leave(repeat, false) // it took nothing, and was not woken for what is there
	if other.step != sleeping {
		t.Error("another is woken for nothing")
	}
}
