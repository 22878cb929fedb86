package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Repeats share the reply of the first execution, and there may be any number of them. So a
// snapshot holds a long reply once, and after that its number. Otherwise a snapshot, and the state
// restored from it, could be many times as large as the state.

// replyWriter writes a snapshot with replies in it.
type replyWriter struct {
	*codec.Writer
	numbers map[any]uint64 // of the longer replies that were written, by where they are
}

func (w *replyWriter) reply(reply body) {
	if reply.len() > smallReply {
		number := w.numbers[reply.identity()]
		if number > 0 {
			w.Uvarint(number)
			return
		}
		w.numbers[reply.identity()] = uint64(len(w.numbers) + 1)
	}
	w.Uvarint(0)
	if reply.rope == nil {
		w.Bytes(reply.flat)
		return
	}
	w.Uvarint(uint64(reply.len()))
	for piece := range reply.rope.All() {
		w.WriteString(piece)
	}
}

// replyReader reads what a replyWriter wrote.
type replyReader struct {
	*codec.Reader
	replies []body // the longer ones
	ropes   bool   // long ones become ropes
}

func (r *replyReader) reply() body {
	if number := r.Uvarint(); number > uint64(len(r.replies)) {
		r.Fail(codec.ErrMalformed)
		return body{}
	} else if number > 0 {
		return r.replies[number-1]
	}
	reply := r.body()
	if reply.len() > smallReply {
		r.replies = append(r.replies, reply)
	}
	return reply
}

// body reads the content of a reply. A rope is never in memory in one piece.
func (r *replyReader) body() body {
	if !r.ropes {
		return body{flat: r.Bytes()}
	}
	length := r.Uvarint()
	if length == 0 {
		return body{}
	}
	part := make([]byte, min(length, longReply))
	if length <= longReply {
		r.Full(part)
		return body{flat: part}
	}
	var b api.RopeBuilder
	for ; length > 0 && r.Err() == nil; length -= uint64(len(part)) {
		part = part[:min(length, longReply)]
		r.Full(part)
		b.Append(part)
	}
	return body{rope: b.Rope()}
}
