package transport

import "github.com/drystone-store/drystone/internal/core/wire"

// queue has the messages that wait for a connection. Its size is limited. Queued messages are
// encoded when they are sent and not before, because the callers of Send must not wait.
type queue struct {
	control, bulk lane // see wire.IsBulk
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

func (q *queue) bytes() int { return q.control.bytes + q.bulk.bytes }

func (q *queue) len() int { return len(q.control.waiting) + len(q.bulk.waiting) }

func (q *queue) laneOf(m wire.Message) *lane {
	if wire.IsBulk(m) {
		return &q.bulk
	}
	return &q.control
}

// push appends a message, and returns how many were dropped to stay within limit. The oldest are
// dropped, because later messages of raft replace earlier ones, and control messages last. A
// message with a frame above maxFrame is dropped at once.
func (q *queue) push(m wire.Message, limit, maxFrame int) (dropped int) {
	bytes := wire.FrameBound(m)
	if bytes > maxFrame {
		return 1
	}
	q.laneOf(m).push(m, bytes)
	for _, l := range []*lane{&q.bulk, &q.control} {
		for q.bytes() > limit && len(l.waiting) > 0 {
			l.shift()
			dropped++
		}
	}
	return dropped
}

// clear drops all that waits and says how many messages that was.
func (q *queue) clear() (dropped int) {
	dropped = q.len()
	*q = queue{}
	return dropped
}

func (l *lane) push(m wire.Message, bytes int) {
	l.waiting = append(l.waiting, queued{m, bytes})
	l.bytes += bytes
}

// take appends the next messages of the lane to dst. It takes about maxBytes, but at least one
// message if there is any, and also returns their size.
func (l *lane) take(dst []wire.Message, maxBytes int) (_ []wire.Message, bytes int) {
	for len(l.waiting) > 0 && bytes < maxBytes {
		first := l.shift()
		bytes += first.bytes
		dst = append(dst, first.message)
	}
	return dst, bytes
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
