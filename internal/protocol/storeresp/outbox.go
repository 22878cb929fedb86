package storeresp

import (
	"io"
	"slices"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// outbox is the sink of a connection's replies. It tracks each popped item in the replies until the
// item's first byte has been written to the stream.
type outbox struct {
	stream  io.Writer
	written int64
	muted   bool // a reply was omitted, so Write discards all later replies

	requests []poppingRequest
	offsets  []int64 // the position in the stream of each element that requests have popped
}

type poppingRequest struct {
	command, reply []byte
	op             uint64
}

func (o *outbox) Write(p []byte) (int, error) {
	if o.muted {
		return len(p), nil
	}
	n, err := o.stream.Write(p)
	o.written += int64(n)
	return n, err
}

// track records an applied call with pops, before its replies are written. The formatter then adds
// the offsets of the popped elements.
func (o *outbox) track(call *gateway.Call) {
	o.requests = append(o.requests, poppingRequest{call.Encoded, call.Result.Reply, call.Result.Op})
}

// addOffsets adds one entry to o.offsets for each popped element, with offset as its provisional
// value. It returns the new entries, so that the caller can store each element's exact offset.
func (o *outbox) addOffsets(offset int64, elements int) []int64 {
	for range elements {
		o.offsets = append(o.offsets, offset)
	}
	return o.offsets[len(o.offsets)-elements:]
}

// release stops tracking the popped items once the first byte of each has been written. Call it
// between two requests.
func (o *outbox) release() {
	const maxKept = 64
	if n := len(o.offsets); n > 0 && o.offsets[n-1] >= o.written {
		return
	}
	clear(o.requests)
	if o.requests, o.offsets = o.requests[:0], o.offsets[:0]; cap(o.offsets) > maxKept {
		o.requests, o.offsets = nil, nil
	}
}

// takeUnwritten returns the popped items of which no byte was written, and stops tracking all
// items.
func (o *outbox) takeUnwritten() (all []redis.Popped) {
	written, _ := slices.BinarySearch(o.offsets, o.written)
	for _, r := range o.requests {
		for _, p := range dispatch.PoppedBy(r.command, r.reply, r.op) {
			skipped := min(written, len(p.Elements))
			written -= skipped
			if begun := (skipped + p.Width() - 1) / p.Width(); begun < p.Items() {
				all = append(all, p.Slice(begun, p.Items()))
			}
		}
	}
	o.requests, o.offsets = nil, nil
	return all
}

// omitReplies sends the buffered replies, omits all later ones, and marks the connection for
// closing. If the buffered replies contain popped items and the client may have left, they are
// omitted too, and their items are queued to be put back.
func (c *conn) omitReplies() {
	o := &c.out
	if o.outbox.muted {
		return
	}
	if len(o.outbox.offsets) == 0 || !c.socket.hasEnded() {
		o.send()
	}
	switch {
	// Send no final error after CLIENT KILL, or after a partial reply, which the error would corrupt.
	case c.socket.killed.Load(), o.mayHaveBegunReply():
		o.lastReply = ""
	case o.lastReply == "" && c.hasLeftForNewMaster(), o.lastReply != "" && len(o.Bytes()) > 0:
		o.lastReply = errRestUnknown
	}
	o.outbox.muted = true
	c.closing = true
	c.server.returns.add(o.outbox.takeUnwritten())
}
