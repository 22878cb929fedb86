package storeresp

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/pubsub"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// subscriptions is a connection's state of SUBSCRIBE and PSUBSCRIBE.
type subscriptions struct {
	server  *Server
	client  *client
	login   *login
	out     *output
	onEnded func() // closes the connection, after the hub has ended its subscriber

	channels, patterns int            // the numbers of subscriptions
	events             []pubsub.Topic // topics for sentinel events only; the hub has the others
	feed               *feed          // nil without subscriptions
}

func (s *subscriptions) count() int { return s.channels + s.patterns }

func (s *subscriptions) usesHub() bool { return s.feed != nil && s.feed.Subscriber != nil }

func subscribeCommands() []*redis.Command {
	return []*redis.Command{
		alone("subscribe", -2, redis.Public|redis.NotInMulti, subscribe),
		alone("unsubscribe", -1, redis.Public|redis.NotInMulti, unsubscribe),
		alone("psubscribe", -2, redis.Public|redis.NotInMulti, subscribe),
		alone("punsubscribe", -1, redis.Public|redis.NotInMulti, unsubscribe),
	}
}

// isListening reports whether the connection is in RESP2's subscribed mode. That mode forbids most
// commands, because a client could not distinguish their replies from messages.
func (s *subscriptions) isListening() bool { return s.count() > 0 && !s.out.RESP3 }

func checkWhileListening(cmd *redis.Command) error {
	switch cmd.Name {
	case "subscribe", "unsubscribe", "psubscribe", "punsubscribe", "ping", "quit", "reset":
		return nil
	}
	return redis.ReplyError("ERR Can't execute '" + cmd.Name + "': only (P|S)SUBSCRIBE / " +
		"(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
}

// topicsOf parses one of the subscribeCommands. It returns the command's name in lower case, and
// its arguments as topics.
func (s *subscriptions) topicsOf(a [][]byte) (name string, topics []pubsub.Topic) {
	name, topics = redis.Lowered(a[0]), make([]pubsub.Topic, len(a)-1)
	for i, argument := range a[1:] {
		if name[0] == 'p' {
			topics[i] = pubsub.Pattern(argument, s.login.principal.Prefix)
		} else {
			topics[i].Name = string(argument)
		}
	}
	return name, topics
}

// subscribe runs SUBSCRIBE and PSUBSCRIBE. It subscribes either to all of the given topics or to
// none.
func subscribe(c *conn, a [][]byte) error {
	s := &c.subscribed
	defer s.afterSubscribing()
	name, topics := s.topicsOf(a)
	if err := s.checkEvents(topics); err != nil {
		return err
	}
	fed := topics
	if slices.ContainsFunc(topics, s.isEvent) {
		fed = slices.DeleteFunc(slices.Clone(topics), s.isEvent)
	}
	if s.feed == nil {
		s.feed = &feed{socket: c.socket, ready: make(chan struct{}, 1)}
		s.feed.masters = c.server.sentinel.Subscribe(s.feed.Wake)
	}
	added, err := c.addTopics(fed)
	if err != nil {
		return err
	}
	for _, t := range topics {
		var isNew bool
		if s.isEvent(t) {
			isNew = s.addEvent(t)
		} else {
			isNew, added = added[0], added[1:]
		}
		if isNew {
			s.note(t, 1)
		}
		s.confirm(name, &t)
	}
	return nil
}

// subscribeOperation is the linearizable read before a subscription.
var subscribeOperation = func() operation.Description {
	d := dispatch.Operations.Of(redis.Clock{}).Description
	d.MinVersion = api.PubSubSince
	return d
}()

var errLongPattern = redis.ReplyError(fmt.Sprintf("ERR a pattern may have at most %d bytes",
	redis.MaxPatternBytes))

// addTopics subscribes to topics at the hub. It first makes a linearizable read, so that the node
// has applied all messages that were published earlier. It reports for each topic whether it is
// new.
func (c *conn) addTopics(topics []pubsub.Topic) (added []bool, err error) {
	if len(topics) == 0 {
		return nil, nil
	}
	call := c.server.Gateway.NewCall(gateway.Caller{Principal: c.login.principal, Conn: c.socket.Conn})
	defer call.Finish()
	if err := c.subscribed.checkTopics(topics); err != nil {
		return nil, err
	} else if c.refusal != nil {
		return nil, c.refusal
	}
	p := c.defaultPolicy()
	call.SetAnyTimeout(p.timeout)
	call.Operation, call.Encoded = &subscribeOperation, dispatch.Operations.Encode(nil, redis.Clock{})
	e := c.retryThroughOutage(context.Background(), &call, p, time.Now())
	// A node with a full disk forwards reads to the leader, so its own state may still lag. Wait until
	// it has applied the log up to the read's index.
	if e == nil {
		_, e = call.Status(context.Background(), call.Result.Index)
	}
	if e == nil && !c.subscribed.usesHub() {
		e = c.subscribed.joinHub(&call)
	}
	if e != nil {
		return nil, e
	}
	c.failingSince = time.Time{}
	added, err = c.subscribed.feed.Add(topics)
	return added, c.subscribed.subscribeError(err)
}

func (s *subscriptions) checkTopics(topics []pubsub.Topic) error {
	if s.login.principal.Role == 0 {
		return errNoAuth
	}
	for _, t := range topics {
		switch e := s.login.principal.CheckName(t.Scope()); {
		case !t.IsPattern && len(t.Name) > redis.MaxChannelBytes:
			return redis.ErrLongChannel
		case len(t.Name) > redis.MaxPatternBytes:
			return errLongPattern
		case e != nil:
			return e
		}
	}
	return nil
}

// subscribeError converts an error of pubsub.Subscriber.Add into the error for the client. If the
// subscriber has ended, it also marks the connection for closing.
func (s *subscriptions) subscribeError(err error) error {
	switch err {
	case nil:
		return nil
	case pubsub.ErrNoMemory:
		return refusedAt(redis.SubscriptionsLimit,
			"ERR the subscriptions at this node may take at most %s, a quarter of "+
				"--max-inflight-bytes; none was added: subscribe to less, or raise that limit",
			words.Size(uint64(s.server.hub.MaxSubscribedBytes())))
	case pubsub.ErrWildcards:
		return refusedAt(redis.SubscriptionsLimit,
			"ERR the patterns at this node may have at most %d bytes from their first "+
				"wildcards on; none was added: use channels, or patterns like prefix*",
			pubsub.MaxWildcardBytes)
	}
	s.onEnded()
	return fmt.Errorf("TRYAGAIN the connection's subscriptions have ended, because %w", err)
}

// unsubscribe runs UNSUBSCRIBE and PUNSUBSCRIBE.
func unsubscribe(c *conn, a [][]byte) error {
	s := &c.subscribed
	defer s.afterSubscribing()
	name, topics := s.topicsOf(a)
	if len(topics) == 0 {
		topics = s.all(name[0] == 'p')
	}
	if len(topics) == 0 && s.deliver() {
		s.confirm(name, nil)
	}
	for _, t := range topics {
		if i := s.eventIndex(t); i >= 0 {
			s.events = slices.Delete(s.events, i, i+1)
			s.note(t, -1)
		} else if s.usesHub() && s.feed.Remove(t) {
			s.note(t, -1)
		}
		// Deliver the queued messages first, because no message of a topic may follow the confirmation of
		// its UNSUBSCRIBE.
		if !s.deliver() {
			break
		}
		s.confirm(name, &t)
	}
	return nil
}

// all returns the connection's subscribed channels, or its patterns if patterns is true, sorted by
// name.
func (s *subscriptions) all(patterns bool) (topics []pubsub.Topic) {
	if s.usesHub() {
		topics = s.feed.Topics(patterns)
	}
	for _, t := range s.events {
		if t.IsPattern == patterns {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, func(a, b pubsub.Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

// note updates the counts for a subscription that is added (by is 1) or removed (by is -1).
func (s *subscriptions) note(t pubsub.Topic, by int) {
	if t.IsPattern {
		s.patterns += by
	} else {
		s.channels += by
	}
}

// confirm writes the confirmation of a subscribe or unsubscribe command for the topic t. t is nil
// if there was nothing to unsubscribe from.
func (s *subscriptions) confirm(command string, t *pubsub.Topic) {
	s.out.Push(3)
	s.out.String(command)
	if t == nil {
		s.out.Null()
	} else {
		s.out.String(t.Name)
	}
	s.out.Integer(int64(s.count()))
}

// afterSubscribing closes the feed if it is not needed, and updates CLIENT LIST.
func (s *subscriptions) afterSubscribing() {
	if s.usesHub() && s.count() == len(s.events) {
		s.feed.leaveHub()
	}
	if s.feed != nil && s.count() == 0 {
		s.feed.masters.Close()
		s.feed = nil
	}
	s.client.show(func(i *clientInfo) { i.channels, i.patterns = s.channels, s.patterns })
}

// endAll ends all subscriptions without a reply.
func (s *subscriptions) endAll() {
	s.channels = 0
	s.patterns = 0
	s.events = nil
	s.afterSubscribing()
}
