package pubsub

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

type fakeClient struct{ aborted bool }

func (*fakeClient) Wake()    {}
func (c *fakeClient) Abort() { c.aborted = true }

func subscribe(t *testing.T, h *Hub, topics ...Topic) *Subscriber {
	s := h.NewSubscriber(&fakeClient{})
	if _, err := s.Add(topics); err != nil {
		t.Fatal(err)
	}
	return s
}

func publish(h *Hub, channel string, bytes int) {
	h.Published([]keyspace.Message{{Channel: channel, Payload: make([]byte, bytes)}})
}

// expect checks the channels of a subscriber's messages, and why it has ended.
func expect(t *testing.T, s *Subscriber, want string, cause error) {
	t.Helper()
	s.hub.CatchUp()
	var got []string
	err := s.Deliver(func(_ Topic, m keyspace.Message) { got = append(got, m.Channel) })
	if strings.Join(got, " ") != want || err != cause {
		t.Fatalf("got %q and %v, want %q and %v", got, err, want, cause)
	}
}

func TestPatternsAreNarrowed(t *testing.T) {
	h := NewHub(budget.New(1 << 20))
	all, narrowed := subscribe(t, h, Pattern([]byte("*b"), "")),
		subscribe(t, h, Pattern([]byte("*b"), "a*"), Pattern([]byte("a?c"), "a*"))
	for _, channel := range []string{"b", "ab", "a*b", "abc", "a*c", ""} {
		publish(h, channel, 0)
	}
	expect(t, subscribe(t, h, Pattern([]byte("*"), "")), "", nil)
	expect(t, all, "b ab a*b", nil)
	expect(t, narrowed, "a*b a*c", nil)
}

func TestSlowSubscribersAreEnded(t *testing.T) {
	b := budget.New(1 << 20)
	h, c := NewHub(b), Topic{Name: "c"}
	slow, fast, other := subscribe(t, h, c), subscribe(t, h, c), subscribe(t, h, Topic{Name: "d"})
	publish(h, "d", 10)
	publish(h, "c", 100<<10)
	expect(t, fast, "c", nil)
	if used, _ := b.Usage(); used < 100<<10 || used > 110<<10 {
		t.Errorf("a backlog of 100 KiB takes %d bytes of the budget", used)
	}
	err := slow.Deliver(func(Topic, keyspace.Message) { // its write is stalled meanwhile
		for range 20 {
			publish(h, "c", 100<<10)
			expect(t, fast, "c", nil)
		}
	})
	if err != ErrSlow || !slow.client.(*fakeClient).aborted {
		t.Errorf("the stalled subscriber gets %v, or is not aborted", err)
	}
	expect(t, other, "d", nil)
	h.EndAll(ErrSkipped)
	if used, _ := b.Usage(); used != 0 || h.backlog != 0 || h.index.bytes != 0 {
		t.Errorf("without subscribers: %d, %d and %d bytes", used, h.backlog, h.index.bytes)
	}
}

func TestReceiversAreCountedAtDelivery(t *testing.T) {
	h := NewHub(budget.New(64 << 20))
	subscribe(t, h, Topic{Name: "c"})
	leaving := subscribe(t, h, Topic{Name: "c"})
	const last = 2*maxReceipts + 1
	for op := range uint64(last) {
		h.Published([]keyspace.Message{{Op: op + 1, Channel: "c"}})
	}
	h.CatchUp()
	leaving.End(ErrSlow)
	for op, want := range map[uint64]int{1: 1, last - 1: 2, last: 2, last + 1: 0} {
		if got := h.Receivers(op, "c"); got != want {
			t.Errorf("op %d has %d receivers, want %d", op, got, want)
		}
	}
}

func TestApplierNeverWaits(t *testing.T) {
	h := NewHub(budget.New(1 << 20))
	s := subscribe(t, h, Topic{Name: "c"})
	h.mu.Lock() // as during a slow match
	for range 50 {
		if publish(h, "c", 100<<10); h.inbox.bytes.Load() > 1200<<10 {
			t.Fatal("the inbox has no bound")
		}
	}
	h.mu.Unlock()
	expect(t, s, "", ErrSkipped)
	s = subscribe(t, h, Topic{Name: "c"})
	publish(h, "c", 1)
	expect(t, s, "c", nil)
	h.Skipped()
	expect(t, s, "", ErrSkipped)
}

func TestRefusedSubscriptionsAddNothing(t *testing.T) {
	h := NewHub(budget.New(1 << 20))
	s := subscribe(t, h, Topic{Name: "c"})
	for wildcards, want := range map[int]error{1: ErrNoMemory, 2000: ErrWildcards} {
		topics := []Topic{{Name: "c"}}
		for i := range 1000 {
			topics = append(topics, Pattern(fmt.Append(nil, i, strings.Repeat("*", wildcards)), ""))
		}
		if _, err := s.Add(topics); err != want || len(h.index.topics) != 1 || h.Subscribers("c") != 1 {
			t.Errorf("got %v, want %v; the patterns are %v", err, want, s.Topics(true))
		}
	}
}
