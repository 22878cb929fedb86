package transport

import (
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// queue has the messages that wait for the connection. Its size is limited, together with what the
// writer is sending. Queued messages are encoded when they are sent and not before, because the
// callers of Send must not wait.
//
// Raft messages without entries, such as heartbeats, are sent before all others. A heartbeat after
// megabytes of entries would come too late to prevent an election, and none of these messages
// depends on earlier ones. All other messages keep their order.
type queue struct {
	urgent, rest lane
	writing      int // bytes that the writer holds
}

// lane is messages in the order they were sent.
type lane struct {
	waiting []queued
	bytes   int
}

type queued struct {
	message wire.Message
	bytes   int // of its frame, at most
}

func (q *queue) bytes() int { return q.urgent.bytes + q.rest.bytes + q.writing }

func (q *queue) len() int { return len(q.urgent.waiting) + len(q.rest.waiting) }

// urgent says whether a message is sent before others.
func urgent(m wire.Message) bool {
	if m.Raft == nil {
		return false
	}
	switch m.Raft.Body.(type) {
	case raft.AppendEntries, raft.InstallSnapshot:
		return false
	}
	return true
}

// push appends a message, and returns how many were dropped to stay within limit. The oldest are
// dropped, because later messages of raft replace earlier ones, and urgent ones last. A message
// with a frame above maxFrame is dropped at once.
func (q *queue) push(m wire.Message, limit, maxFrame int) (dropped int) {
	bytes := wire.FrameBound(m)
	if bytes > maxFrame {
		return 1
	}
	if urgent(m) {
		q.urgent.push(m, bytes)
	} else {
		q.rest.push(m, bytes)
	}
	for _, l := range []*lane{&q.rest, &q.urgent} {
		for q.bytes() > limit && len(l.waiting) > 0 {
			l.shift()
			dropped++
		}
	}
	return dropped
}

// take returns the next messages for the writer, of about so many bytes, but at least one if there
// is any.
func (q *queue) take(dst []wire.Message, bytes int) []wire.Message {
	for _, l := range []*lane{&q.urgent, &q.rest} {
		for len(l.waiting) > 0 && q.writing < bytes {
			first := l.shift()
			q.writing += first.bytes
			dst = append(dst, first.message)
		}
	}
	return dst
}

// clear drops all that waits and says how many messages that was.
func (q *queue) clear() (dropped int) {
	dropped = q.len()
	*q = queue{writing: q.writing}
	return dropped
}

func (l *lane) push(m wire.Message, bytes int) {
	l.waiting = append(l.waiting, queued{m, bytes})
	l.bytes += bytes
}

// shift removes the first message. It clears its place, so that the garbage collector can free the
// message.
func (l *lane) shift() queued {
	first := l.waiting[0]
	l.waiting[0] = queued{}
	l.waiting = l.waiting[1:]
	l.bytes -= first.bytes
	return first
}
