package transport

import (
	"bufio"
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// A dialer opens the control connection first. It then opens the entry connection, with the same
// Hello.Pair. Both sides establish the link only once they have both connections. They use the
// hellos of the second handshake, which are the newer ones.

// pairTimeout is how long an accepted connection waits for the other one of its link.
const pairTimeout = foreignDialTimeout + handshakeTimeout

var errUnpaired = errors.New("the peer did not open both of its connections")

// accepted is a connection whose handshake has succeeded.
type accepted struct {
	conn  net.Conn
	input *bufio.Reader // reads from conn
	hello wire.Hello
}

// pairs brings the two accepted connections of a link together.
type pairs struct {
	mu      sync.Mutex
	waiting map[pairKey]chan accepted
}

type pairKey struct{ node, life, pair uint64 }

// channel returns the channel on which a link's entry connection is passed to the goroutine of its
// control connection. h is the hello of either connection. Call done afterwards.
func (p *pairs) channel(h wire.Hello) (meeting chan accepted, done func()) {
	key := pairKey{h.Node, h.Life, h.Pair}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting == nil {
		p.waiting = make(map[pairKey]chan accepted)
	}
	if p.waiting[key] == nil {
		p.waiting[key] = make(chan accepted)
	}
	return p.waiting[key], func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.waiting, key)
	}
}

// handOver passes an entry connection to the goroutine of its control connection, which then owns
// it.
func (p *pairs) handOver(ctx context.Context, entries accepted) error {
	meeting, done := p.channel(entries.hello)
	defer done()
	select {
	case meeting <- entries:
		return nil
	case <-time.After(pairTimeout):
	case <-ctx.Done():
	}
	return errUnpaired
}

// await waits for the entry connection of a link, and returns it. h is the hello of the link's
// control connection.
func (p *pairs) await(ctx context.Context, h wire.Hello) (accepted, error) {
	meeting, done := p.channel(h)
	defer done()
	select {
	case entries := <-meeting:
		return entries, nil
	case <-time.After(pairTimeout):
	case <-ctx.Done():
	}
	return accepted{}, errUnpaired
}
