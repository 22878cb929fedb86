package storeresp

import (
	"io"
	"slices"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// outbox is the sink of a connection's replies. It tracks the popped items in them until their
// first byte is written.
type outbox struct {
	stream  io.Writer
	written int64
	muted   bool // a reply was left out, so no other may follow

	requests []poppingRequest
	offsets  []int64 // in the stream, of each element that those have popped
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

// track begins the replies to an applied call with pops. The formatter adds their offsets.
func (o *outbox) track(call *gateway.Call) {
	o.requests = append(o.requests, poppingRequest{call.Encoded, call.Result.Reply, call.Result.Op})
}

// addOffsets adds so many elements at one offset, and returns their offsets to be made exact.
func (o *outbox) addOffsets(offset int64, elements int) []int64 {
	for range elements {
		o.offsets = append(o.offsets, offset)
	}
	return o.offsets[len(o.offsets)-elements:]
}

// release forgets the items if all of them have been written. Call it between two requests.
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

// takeUnwritten returns the items of which no byte was written, and forgets all items.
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

// omitReplies closes the connection after the replies so far. If those have popped items and the
// client may have left, they are omitted too.
func (c *conn) omitReplies() {
	o := &c.out
	if o.outbox.muted {
		return
	}
	if len(o.outbox.offsets) == 0 || !c.socket.hasEnded() {
		o.send()
	}
	switch {
	case c.socket.killed.Load(), o.mayHaveBegunReply(): // an error would be read as part of that
		o.lastReply = ""
	case o.lastReply == "" && c.hasLeftForNewMaster(), o.lastReply != "" && len(o.Bytes()) > 0:
		o.lastReply = errRestUnknown
	}
	o.outbox.muted = true
	c.closing = true
	c.server.returns.add(o.outbox.takeUnwritten())
}
