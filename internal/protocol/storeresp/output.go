package storeresp

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
)

// output buffers a connection's replies, and counts the errors among them.
type output struct {
	resp.Writer
	outbox outbox // the sink of Writer
	stats  *stats.Counters
}

// offset returns where the next byte of a reply will be in the stream.
func (o *output) offset() int64 { return o.outbox.written + int64(len(o.Bytes())) }

// send writes the buffered replies between two requests.
func (o *output) send() error {
	defer o.outbox.release()
	return o.Flush()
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

// countError counts the error that was last written, once, and reports whether there was one.
func (o *output) countError() bool {
	text := o.LastError
	if text != "" {
		o.LastError = ""
		o.stats.CountError(text)
	}
	return text != ""
}

// noteEncoded sets the last error if an encoded reply is one.
func (o *output) noteEncoded(reply []byte) {
	const maxNoted = 256
	if len(reply) > 0 && reply[0] == '-' {
		o.LastError = strings.TrimSuffix(string(reply[1:min(len(reply), maxNoted)]), "\r\n") + " "
	}
}
