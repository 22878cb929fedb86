package storeresp

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// output buffers a connection's replies, and counts the errors among them.
type output struct {
	resp.Writer
	outbox    outbox // the sink of Writer
	stats     *stats.Counters
	flushedAt int64 // outbox.written after the last Flush, which is a boundary between replies

	// lastReply, unless it is "", is an error that is sent just before the connection closes, in place
	// of the replies that omitReplies has dropped.
	lastReply redis.ReplyError
}

// offset returns where the next byte of a reply will be in the stream.
func (o *output) offset() int64 { return o.outbox.written + int64(len(o.Bytes())) }

// Flush writes the buffered replies, which must be complete.
func (o *output) Flush() error {
	err := o.Writer.Flush()
	o.flushedAt = o.outbox.written
	return err
}

// mayHaveBegunReply reports whether a reply may have been written to the stream in part, with its
// rest still in the buffer.
func (o *output) mayHaveBegunReply() bool {
	return len(o.Bytes()) > 0 && o.outbox.written != o.flushedAt
}

// send writes the buffered replies, and stops tracking the popped items that have been written.
// Call it between two requests.
func (o *output) send() error {
	defer o.outbox.release()
	return o.Flush()
}

// sendLast writes the buffered replies of a connection that ends, and then lastReply.
func (o *output) sendLast() error {
	if err := o.send(); err != nil || o.lastReply == "" {
		return err
	}
	o.outbox.muted = false
	o.Error(string(o.lastReply))
	o.countError()
	return o.send()
}

// writeLocal writes the reply to a command without steps.
func (o *output) writeLocal(b *batch, command int) {
	reply := b.localReply(command)
	o.Raw(reply)
	o.noteEncoded(reply)
	if o.countError() && b.commands[command].stats != nil {
		b.commands[command].stats.Failed.Add(1)
	}
}

// countError counts the last error reply in the statistics, and clears it so that it is counted
// only once. It reports whether there was such an error.
func (o *output) countError() bool {
	text := o.LastError
	if text != "" {
		o.LastError = ""
		o.stats.CountError(text)
	}
	return text != ""
}

// noteEncoded sets LastError if reply, which is already encoded as RESP, is an error.
func (o *output) noteEncoded(reply []byte) {
	const maxNoted = 256
	if len(reply) > 0 && reply[0] == '-' {
		o.LastError = strings.TrimSuffix(string(reply[1:min(len(reply), maxNoted)]), "\r\n") + " "
	}
}
