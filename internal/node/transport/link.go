package transport

import (
	"context"
	"net"
	"sync"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// link is the established connections of one direction, or the connection of one snapshot. They end
// together, so a peer is either connected or not.
type link struct {
	conn      net.Conn
	entryConn net.Conn   // nil: conn carries the bulk messages too
	hello     wire.Hello // of the peer
	address   string     // at which this node has dialed the peer

	broken chan struct{} // closed when the link has ended
	once   sync.Once

	// One for each connection that carries messages; the entry connection comes first.
	readers []*reader // of an accepted link
	senders []*sender // of a dialed link
}

func newLink(conn net.Conn, h wire.Hello) *link {
	return &link{conn: conn, hello: h, broken: make(chan struct{})}
}

func (l *link) close() {
	l.once.Do(func() {
		close(l.broken)
		l.conn.Close()
		if l.entryConn != nil {
			l.entryConn.Close()
		}
	})
}

// addSenders prepares a dialed link.
func (l *link) addSenders(p *peer) {
	q := &p.queue
	if l.entryConn == nil {
		l.senders = []*sender{newSender(p, l, l.conn, &q.control, &q.bulk)}
		return
	}
	entries := newSender(p, l, l.entryConn, &q.bulk)
	control := newSender(p, l, l.conn, &q.control)
	control.entries = entries
	l.senders = []*sender{entries, control}
}

// runSenders sends what is queued until the link breaks or ctx ends.
func (l *link) runSenders(ctx context.Context) {
	stop := context.AfterFunc(ctx, l.close)
	defer stop()
	var running sync.WaitGroup
	for _, s := range l.senders {
		running.Go(s.run)
		running.Go(s.watch)
	}
	running.Wait()
}

// writingBytes returns the bytes that the senders have taken from the queue, and not yet written.
// The caller holds peer.mu.
func (l *link) writingBytes() (bytes int) {
	for _, s := range l.senders {
		bytes += s.writing
	}
	return bytes
}
