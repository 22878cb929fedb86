package pubsub

import (
	"errors"
	"maps"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// The errors of Subscriber.Add.
var (
	ErrNoMemory  = errors.New("subscriptions have used up their share of the byte budget")
	ErrWildcards = errors.New("patterns have reached MaxWildcardBytes")
)

// Client is the connection of a subscriber. Its methods must not block, or call the hub.
type Client interface {
	// Wake asks for a call of Subscriber.Deliver.
	Wake()
	// Abort makes the write of a message fail, because the subscriber has ended.
	Abort()
}

// Subscriber holds the subscriptions of one client, and its queue of messages. Any goroutine may
// call End. The other methods must be called by one goroutine at a time.
type Subscriber struct {
	hub    *Hub
	client Client

	// Guarded by hub.mu.
	topics  map[*topic]struct{}
	removed int // calls of remove since the map topics was last rebuilt
	queue   []*delivery
	backlog int64 // the bytes of the messages in queue
	writing bool  // Deliver is writing the first messages of queue, without the lock
	err     error // why it has ended
}

// NewSubscriber returns a subscriber without subscriptions. The caller must End it.
func (h *Hub) NewSubscriber(c Client) *Subscriber {
	// A gap in the inbox ends all subscribers, so dispatch any such gap before adding this subscriber.
	h.CatchUp()
	h.mu.Lock()
	defer h.unlock()
	s := &Subscriber{hub: h, client: c, topics: map[*topic]struct{}{}}
	h.subscribers[s] = struct{}{}
	return s
}

// Add subscribes to all topics or to none, and reports for each whether it is new. The new
// subscriptions do not get messages that the node applied before the call. If the subscriber has
// ended, Add returns the cause.
func (s *Subscriber) Add(topics []Topic) (added []bool, err error) {
	h := s.hub
	h.CatchUp()
	h.mu.Lock()
	defer h.unlock()
	for err = s.err; err == nil && len(added) < len(topics); {
		added = append(added, h.index.add(s, topics[len(added)]))
		if h.index.bytes > h.MaxSubscribedBytes() {
			err = ErrNoMemory
		} else if h.index.wildcardBytes > MaxWildcardBytes {
			err = ErrWildcards
		}
	}
	if err == nil {
		return added, nil
	}
	for i, isNew := range added {
		if isNew {
			s.remove(topics[i])
		}
	}
	return nil, err
}

// MaxSubscribedBytes returns how much memory all subscriptions may take.
func (h *Hub) MaxSubscribedBytes() int64 { return shares.Subscriptions.Of(h.charge.budget.Size()) }

// Remove ends a subscription, and reports whether it existed. Its messages stay in the queue.
func (s *Subscriber) Remove(t Topic) bool {
	s.hub.mu.Lock()
	defer s.hub.unlock()
	return s.remove(t)
}

func (s *Subscriber) remove(t Topic) bool {
	if s.removed++; s.removed > len(s.topics) { // rebuild the map, because it never shrinks
		s.topics, s.removed = maps.Collect(maps.All(s.topics)), 0
	}
	return s.hub.index.remove(s, t)
}

// Topics returns the subscriber's patterns or its channels, in any order.
func (s *Subscriber) Topics(patterns bool) (all []Topic) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	for t := range s.topics {
		if t.IsPattern == patterns {
			all = append(all, t.Topic)
		}
	}
	return all
}

func (s *Subscriber) push(d *delivery) {
	s.queue, s.backlog = append(s.queue, d), s.backlog+bytesOf(d.Message)
	if len(s.queue) == 1 {
		s.client.Wake()
	}
}

// deliverBatchBytes is how many bytes Deliver writes before it takes the hub's lock again, and
// frees the written messages.
const deliverBatchBytes = 64 << 10

// Deliver passes the messages that are queued now to write, in order. write may block. If the
// subscriber has ended, Deliver returns the cause.
func (s *Subscriber) Deliver(write func(Topic, keyspace.Message)) error {
	h := s.hub
	h.mu.Lock()
	defer h.unlock()
	for left := len(s.queue); left > 0 && s.err == nil; {
		front, n := s.queue[:left], 0
		s.writing = true
		h.unlock()
		for bytes := int64(0); n < left && bytes < deliverBatchBytes; n++ {
			write(front[n].topic.Topic, front[n].Message)
			bytes += bytesOf(front[n].Message)
		}
		h.mu.Lock()
		if s.writing, left = false, left-n; s.err == nil {
			s.drop(n)
		}
	}
	if len(s.queue) > 0 {
		s.client.Wake()
	}
	return s.err
}

// drop removes the first n messages from the queue.
func (s *Subscriber) drop(n int) {
	for _, d := range s.queue[:n] {
		s.backlog -= bytesOf(d.Message)
		s.hub.backlog -= queuedBytes
		if d.queued--; d.queued == 0 {
			s.hub.backlog -= d.bytes
		}
	}
	s.queue = dropFirst(s.queue, n)
}

// End ends all subscriptions, and drops the queue. Only the first cause counts; it must not be nil.
func (s *Subscriber) End(cause error) {
	s.hub.mu.Lock()
	defer s.hub.unlock()
	s.end(cause)
}

func (s *Subscriber) end(cause error) {
	if s.err != nil {
		return
	}
	s.err = cause
	delete(s.hub.subscribers, s)
	for t := range s.topics {
		s.hub.index.remove(s, t.Topic)
	}
	if s.drop(len(s.queue)); s.writing {
		s.client.Abort()
	}
	s.client.Wake()
}
