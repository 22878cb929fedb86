// Package proxy passes on TCP connections, with faults on demand: it loses and repeats messages, is
// late or slow, blocks one direction, and breaks connections in the middle of a message. Neither
// side needs to know of it.
package proxy

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// Faults say what goes wrong on a line. The zero value has no faults.
type Faults struct {
	// Loss is the share of messages that are lost, and Duplicate of those that arrive twice, from 0
	// to 1. Both need a framed line, and apply only to messages that peers expect to be lost now and
	// then. Requests, answers and parts of snapshots rely on TCP and always arrive; but while Loss
	// is 1 they wait, so that no new connection works.
	Loss, Duplicate float64
	// Break is the share of those messages in the middle of which the connection breaks.
	Break float64
	// Delay is the least delay of everything; the greatest is twice as much. The order stays.
	Delay time.Duration
	// Latency is a further delay in each direction, which does not vary.
	Latency time.Duration
	// Rate is how many bytes per second pass in each direction; 0 for no limit.
	Rate int
	// Hold keeps back what the dialer sends, and HoldBack what it is sent, until the fault ends.
	Hold, HoldBack bool
}

// and returns both faults together.
func (f Faults) and(g Faults) Faults {
	rate := min(f.Rate, g.Rate)
	if f.Rate == 0 || g.Rate == 0 {
		rate = max(f.Rate, g.Rate)
	}
	return Faults{
		Loss: max(f.Loss, g.Loss), Duplicate: max(f.Duplicate, g.Duplicate),
		Break: max(f.Break, g.Break), Delay: f.Delay + g.Delay, Latency: f.Latency + g.Latency,
		Rate: rate, Hold: f.Hold || g.Hold, HoldBack: f.HoldBack || g.HoldBack,
	}
}

const dialTimeout = 2 * time.Second

// Line listens on a port of its own and passes connections on to a target. It is safe for
// concurrent use.
type Line struct {
	dial     func(context.Context) (net.Conn, error) // connects to the target
	framed   bool
	lost     func(wire.Message) // nil: nobody is told
	listener net.Listener
	ctx      context.Context
	close    context.CancelFunc
	running  sync.WaitGroup
	hasLost  atomic.Bool // a message was lost, on any connection

	mu      sync.Mutex
	imposed map[int]Faults
	next    int
	now     Faults        // all present ones together
	changed chan struct{} // closed when now changes
	pairs   map[*pair]struct{}
}

// Listen opens a line to a target, on a loopback port. On a framed line the dialer sends the frames
// of package wire, and the line knows where each begins.
func Listen(target string, framed bool) (*Line, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context) (net.Conn, error) {
		d := net.Dialer{Timeout: dialTimeout}
		return d.DialContext(ctx, "tcp", target)
	}
	return Serve(l, dial, framed), nil
}

// Serve is Listen for any network. The line takes over the listener, and calls dial for each
// connection that it accepts.
func Serve(l net.Listener, dial func(context.Context) (net.Conn, error), framed bool) *Line {
	line := &Line{
		dial: dial, framed: framed, listener: l, imposed: map[int]Faults{},
		changed: make(chan struct{}), pairs: map[*pair]struct{}{},
	}
	line.ctx, line.close = context.WithCancel(context.Background())
	line.running.Go(line.accept)
	return line
}

// TellLost has f told of each message that is lost, by several goroutines. Call it before anybody
// connects.
func (l *Line) TellLost(f func(wire.Message)) { l.lost = f }

// Address returns the address at which the line listens.
func (l *Line) Address() string { return l.listener.Addr().String() }

// Impose adds faults to the present ones, until lift is called.
func (l *Line) Impose(f Faults) (lift func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := l.next
	l.next++
	l.imposed[id] = f
	l.recount()
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.imposed, id)
		l.recount()
	}
}

// recount is called with mu held.
func (l *Line) recount() {
	l.now = Faults{}
	for _, id := range slices.Sorted(maps.Keys(l.imposed)) {
		l.now = l.now.and(l.imposed[id])
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

// faults returns the present ones, and a channel that is closed when they change.
func (l *Line) faults() (Faults, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now, l.changed
}

// Cut breaks every connection in the middle of the next thing that the dialer sends.
func (l *Line) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range l.pairs {
		p.cut.Store(true)
	}
}

// Close closes the line and all its connections, and waits until its goroutines have ended.
func (l *Line) Close() {
	l.close()
	l.listener.Close()
	l.running.Wait()
}

func (l *Line) accept() {
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		down, err := l.listener.Accept()
		if err == nil {
			l.running.Go(func() { l.serve(down) })
			continue
		}
		// The process has no file descriptor left, or the line is closed.
		pause.Reset(10 * time.Millisecond)
		select {
		case <-pause.C:
		case <-l.ctx.Done():
			return
		}
	}
}

// serve passes on one connection until it ends.
func (l *Line) serve(down net.Conn) {
	up, err := l.dial(l.ctx)
	if err != nil {
		reset(down)
		return
	}
	p := &pair{line: l, down: down, up: up}
	p.ctx, p.end = context.WithCancel(l.ctx)
	l.mu.Lock()
	l.pairs[p] = struct{}{}
	l.mu.Unlock()
	p.run()
	l.mu.Lock()
	delete(l.pairs, p)
	l.mu.Unlock()
}

// reset closes a connection so that the other side notices at once, even if it has not read
// everything.
func reset(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	c.Close()
}

// mayHaveLost reports whether the line has lost a message, or can lose the next one.
func (l *Line) mayHaveLost() bool {
	f, _ := l.faults()
	return f.Loss > 0 || l.hasLost.Load()
}
