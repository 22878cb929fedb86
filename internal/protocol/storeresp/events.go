package storeresp

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/protocol/pubsub"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// A node derives sentinel events, such as +switch-master, from its own status. They pass through
// neither the log nor the pub/sub hub, so they need no token and no majority.

// Limits on subscriptions.events, whose memory is not charged to any budget.
const maxEventTopics, maxEventTopicBytes = 64, 64

var errManyEvents = redis.ReplyError(fmt.Sprintf("ERR a connection may have %d subscriptions to "+
	"Sentinel's events, of at most %d bytes each; none was added", maxEventTopics, maxEventTopicBytes))

// isEvent reports whether a subscription to t receives only sentinel events on this connection, and
// no published messages.
func (s *subscriptions) isEvent(t pubsub.Topic) bool {
	switch {
	case s.client.onlySentinel, s.eventIndex(t) >= 0:
		return true
	case t.IsPattern:
		return s.login.principal.Role == 0
	}
	return slices.Contains(redis.SentinelChannels, t.Name)
}

// eventIndex returns the position of a topic in s.events, or -1. It ignores t.Prefix, which depends
// on the token.
func (s *subscriptions) eventIndex(t pubsub.Topic) int {
	return slices.Index(s.events, pubsub.Topic{Name: t.Name, IsPattern: t.IsPattern})
}

// addEvent subscribes to a topic for events, and reports whether it is new.
func (s *subscriptions) addEvent(t pubsub.Topic) bool {
	isNew := s.eventIndex(t) < 0
	if t.Prefix = ""; isNew {
		s.events = append(s.events, t)
	}
	return isNew
}

// checkEvents returns an error if subscribing to the event topics among topics would exceed
// maxEventTopics or maxEventTopicBytes.
func (s *subscriptions) checkEvents(topics []pubsub.Topic) error {
	trial := subscriptions{events: slices.Clip(s.events)}
	for _, t := range topics {
		if s.isEvent(t) && trial.addEvent(t) &&
			(len(trial.events) > maxEventTopics || len(t.Name) > maxEventTopicBytes) {
			return errManyEvents
		}
	}
	return nil
}

// announce writes +switch-master if the master has changed since the last call.
func (s *subscriptions) announce(f *feed) {
	const channel = sentinel.SwitchMaster
	payloads := f.masters.Switches(s.client.socket.LocalAddr())
	if payloads == nil {
		return
	}
	topics := s.events
	if f.Subscriber != nil && (s.login.principal.Name == "" || s.client.askedSentinel.Load()) {
		topics = slices.Concat(topics, f.Topics(true))
	}
	for _, payload := range payloads {
		for _, t := range topics {
			if t.Name == channel || t.IsPattern && redis.MatchGlob([]byte(t.Name), channel) {
				s.writeMessage(t, keyspace.Message{Channel: channel, Payload: payload})
			}
		}
	}
}
