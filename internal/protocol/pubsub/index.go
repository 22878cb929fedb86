package pubsub

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// MaxWildcardBytes bounds the total length of a node's distinct patterns, each counted from its
// first wildcard on. Together with the limit on the length of a channel's name, it bounds the time
// to match a message. A pattern whose only wildcard is a final * does not count.
const MaxWildcardBytes = 64 << 10

// Topic is a channel or a pattern.
type Topic struct {
	Name      string
	IsPattern bool
	Prefix    string // a pattern matches only channels that begin with it
}

// Pattern returns the Topic for a pattern. prefix is the prefix to which the subscriber's token is
// restricted. If the pattern can match channels with that prefix, the topic matches only those
// channels.
func Pattern(pattern []byte, prefix string) Topic {
	return Topic{string(pattern), true, operation.Narrow(redis.ChannelPrefix(pattern), prefix)}
}

// Scope returns the text that every channel of the topic begins with.
func (t Topic) Scope() string {
	if t.IsPattern {
		return t.Prefix
	}
	return t.Name
}

// topic is a Topic that has subscribers.
type topic struct {
	Topic
	subscribers map[*Subscriber]struct{}
	literal     int    // the length of a pattern before its first wildcard
	wildcards   []byte // the pattern from its first wildcard on
}

func (t *topic) matches(channel string) bool {
	return redis.MatchGlob(t.wildcards, channel[t.literal:])
}

// index finds the topics that match a channel. It tries only the patterns whose Prefix is a prefix
// of the channel's name.
type index struct {
	topics   map[Topic]*topic
	patterns map[string]map[*topic]struct{} // by Prefix
	ofLength [redis.MaxChannelBytes + 1]int // how many patterns have a Prefix of each length

	bytes         int64 // the memory of all topics and subscriptions
	wildcardBytes int
}

func newIndex() index {
	return index{topics: map[Topic]*topic{}, patterns: map[string]map[*topic]struct{}{}}
}

// add subscribes to a topic, and reports whether the subscription is new.
func (x *index) add(s *Subscriber, key Topic) bool {
	t := x.topics[key]
	if t == nil {
		t = x.create(key)
	} else if _, has := t.subscribers[s]; has {
		return false
	}
	t.subscribers[s], s.topics[t] = struct{}{}, struct{}{}
	x.bytes += subscriptionBytes
	return true
}

func (x *index) create(key Topic) *topic {
	t := &topic{Topic: key, subscribers: map[*Subscriber]struct{}{}}
	if x.topics[key] = t; t.IsPattern {
		t.literal = len(redis.ChannelPrefix([]byte(t.Name)))
		t.wildcards = []byte(t.Name[t.literal:])
		if x.patterns[t.Prefix] == nil {
			x.patterns[t.Prefix] = map[*topic]struct{}{}
		}
		x.patterns[t.Prefix][t] = struct{}{}
	}
	x.count(t, 1)
	return t
}

// remove ends a subscription, and reports whether it existed.
func (x *index) remove(s *Subscriber, key Topic) bool {
	t := x.topics[key]
	if _, has := s.topics[t]; !has {
		return false
	}
	delete(s.topics, t)
	delete(t.subscribers, s)
	if x.bytes -= subscriptionBytes; len(t.subscribers) == 0 {
		delete(x.topics, key)
		if delete(x.patterns[t.Prefix], t); len(x.patterns[t.Prefix]) == 0 {
			delete(x.patterns, t.Prefix)
		}
		x.count(t, -1)
	}
	return true
}

// count updates the index's totals for a topic that is added (by is 1) or removed (by is -1).
func (x *index) count(t *topic, by int) {
	x.bytes += int64(by * (topicBytes + len(t.Name) + len(t.Prefix) + len(t.wildcards)))
	if string(t.wildcards) != "*" {
		x.wildcardBytes += by * len(t.wildcards)
	}
	if t.IsPattern && len(t.Prefix) < len(x.ofLength) {
		x.ofLength[len(t.Prefix)] += by
	}
}

// match calls visit for each topic that matches a channel: first the channel itself, then the
// patterns. It returns an upper bound on the steps of matching that this took.
func (x *index) match(channel string, visit func(*topic)) (steps int) {
	if t := x.topics[Topic{Name: channel}]; t != nil {
		visit(t)
	}
	for length, count := range x.ofLength[:len(channel)+1] {
		if steps++; count == 0 {
			continue
		}
		for t := range x.patterns[channel[:length]] {
			if steps += len(t.wildcards) * len(channel); t.matches(channel) {
				visit(t)
			}
		}
	}
	return steps
}
