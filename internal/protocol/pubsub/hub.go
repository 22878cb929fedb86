// Package pubsub delivers published messages to the subscribers of one node.
//
// The applier only puts a command's messages into an inbox, whatever the number of subscribers and
// patterns. Other goroutines dispatch them from there, in order, to the subscribers' queues. All
// queues share one copy of a message.
//
// A subscriber gets every message from its subscription on, or it is ended: there are no gaps.
// Subscriptions may take a quarter of the node's byte budget, past which a new subscription is
// refused. Queued messages may take half of the budget, past which the subscriber with the largest
// backlog is ended.
//
// # Goroutines
//
// A published message starts a goroutine, unless one is running (hub.go: Published). That goroutine
// adds each message to the queues of its subscribers (hub.go: dispatch), and ends when the inbox is
// empty.
package pubsub

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// The causes for which a hub ends subscribers.
var (
	ErrSlow    = errors.New("it does not read its messages as fast as they are published")
	ErrSkipped = errors.New("this node has skipped messages, to catch up with the cluster")
)

// The approximate memory that each object takes, in addition to its names and payload.
const (
	messageBytes      = 96
	deliveryBytes     = 32
	queuedBytes       = 16 // for each queue that holds a delivery
	topicBytes        = 512
	subscriptionBytes = 64
)

// workPerLock is the amount of work after which CatchUp releases the hub's lock. Each delivery and
// each step of pattern matching counts as one.
const workPerLock = 1 << 16

// Hub is the store.Listener of one node. Its methods may be called from any goroutine.
type Hub struct {
	inbox  inbox
	active atomic.Bool // there are subscribers

	mu          sync.Mutex // never taken by the goroutine that applies the log
	index       index
	subscribers map[*Subscriber]struct{}
	backlog     int64 // the memory of all queued messages
	charge      charge
	receipts    receipts
}

// NewHub returns a hub that draws on a budget.
func NewHub(b *budget.Budget) *Hub {
	return &Hub{
		inbox: inbox{maxBytes: shares.UnmatchedMessages.Of(b.Size())},
		index: newIndex(), charge: charge{budget: b},
		subscribers: map[*Subscriber]struct{}{},
	}
}

// Published implements store.Listener.
func (h *Hub) Published(messages []keyspace.Message) {
	if h.active.Load() && h.inbox.put(messages) {
		go h.dispatchAll()
	}
}

// Skipped implements store.Listener. It ends all subscribers.
func (h *Hub) Skipped() {
	if h.active.Load() && h.inbox.putGap() {
		go h.dispatchAll()
	}
}

func (h *Hub) dispatchAll() {
	for more := true; more; more = !h.inbox.rest() {
		h.CatchUp()
	}
}

// CatchUp returns when all messages that the node has applied are in their subscribers' queues.
func (h *Hub) CatchUp() {
	for end := h.inbox.end.Load(); h.inbox.done.Load() < end; {
		h.mu.Lock()
		for work := 0; work < workPerLock && h.inbox.done.Load() < end; {
			m, position, isGap := h.inbox.take()
			if isGap {
				h.endAll(ErrSkipped)
			} else {
				work += h.dispatch(m)
			}
			h.inbox.done.Store(position)
		}
		h.unlock()
	}
}

// unlock releases h.mu. Before that, it updates h.active, and the hub's charge on the byte budget.
func (h *Hub) unlock() {
	h.charge.set(h.index.bytes + h.backlog + h.inbox.bytes.Load())
	h.active.Store(len(h.subscribers) > 0)
	h.mu.Unlock()
}

// message is a published message that is in the queue of at least one subscriber.
type message struct {
	keyspace.Message
	bytes  int64
	queued int
}

func bytesOf(m keyspace.Message) int64 {
	return int64(len(m.Channel) + len(m.Payload) + messageBytes)
}

// delivery is a message for the subscribers of one topic.
type delivery struct {
	*message
	topic *topic
}

// dispatch adds a message to the queues of its subscribers, and returns about how much work it was.
func (h *Hub) dispatch(published keyspace.Message) (work int) {
	for h.backlog > shares.UnsentMessages.Of(h.charge.budget.Size()) {
		h.slowest().end(ErrSlow)
	}
	m := &message{Message: published, bytes: bytesOf(published)}
	work = h.index.match(m.Channel, func(t *topic) {
		d := &delivery{m, t}
		m.bytes, m.queued = m.bytes+deliveryBytes, m.queued+len(t.subscribers)
		for s := range t.subscribers {
			s.push(d)
		}
	})
	if m.queued > 0 {
		h.receipts.add(m.Op, m.Channel, m.queued)
		h.backlog += m.bytes + int64(m.queued)*queuedBytes
	}
	return work + m.queued
}

func (h *Hub) slowest() (slowest *Subscriber) {
	for s := range h.subscribers {
		if slowest == nil || s.backlog > slowest.backlog {
			slowest = s
		}
	}
	return slowest
}

// EndAll ends all subscribers.
func (h *Hub) EndAll(cause error) {
	h.mu.Lock()
	defer h.unlock()
	h.endAll(cause)
}

func (h *Hub) endAll(cause error) {
	for s := range h.subscribers {
		s.end(cause)
	}
}

// HasSubscribers reports whether any subscriber has not ended.
func (h *Hub) HasSubscribers() bool { return h.active.Load() }

// Receivers returns how many subscriptions have received the message that the request op published
// on channel. If that count is no longer stored, it returns how many subscriptions match the
// channel now. It first waits until the message has been dispatched, which also keeps this node's
// publishers from publishing faster than the hub dispatches.
func (h *Hub) Receivers(op uint64, channel string) (count int) {
	h.CatchUp()
	h.mu.Lock()
	defer h.mu.Unlock()
	if recorded, known := h.receipts.lookUp(op, channel); known {
		return recorded
	}
	h.index.match(channel, func(t *topic) { count += len(t.subscribers) })
	return count
}

// Subscribers returns the number of subscribers of a channel. Subscriptions to patterns do not
// count.
func (h *Hub) Subscribers(channel string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.index.topics[Topic{Name: channel}]; t != nil {
		return len(t.subscribers)
	}
	return 0
}

// TopicCounts returns how many channels and how many patterns have subscribers.
func (h *Hub) TopicCounts() (channels, patterns int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, count := range &h.index.ofLength {
		patterns += count
	}
	return len(h.index.topics) - patterns, patterns
}

// Each calls visit for each topic with a subscriber, in any order. visit must not block.
func (h *Hub) Each(visit func(Topic)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for t := range h.index.topics {
		visit(t)
	}
}
