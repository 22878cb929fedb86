package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// pipes is a listener without a network, so that tests can use virtual time.
type pipes struct {
	conns chan net.Conn
	once  sync.Once
	done  chan struct{}
}

func newPipes() *pipes { return &pipes{conns: make(chan net.Conn), done: make(chan struct{})} }

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.done) })
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }

func (p *pipes) dial(ctx context.Context) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- there:
		return here, nil
	case <-p.done:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// dials records when a peer was dialled, since the test began.
type dials struct {
	mu    sync.Mutex
	began time.Time
	at    []time.Duration
}

func (d *dials) note() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at = append(d.at, time.Since(d.began))
}

// pauses returns the times between dials, and checks that the first came at once.
func (d *dials) pauses(t *testing.T) []time.Duration {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.at) == 0 || d.at[0] != 0 {
		t.Fatalf("dialled at %v, want the first at once", d.at)
	}
	var p []time.Duration
	for i := range d.at[1:] {
		p = append(p, d.at[i+1]-d.at[i])
	}
	return p
}

func TestPausesBetweenDials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := dials{began: time.Now()}
		h := newHost(t, 1).start(func(c *Config) {
			c.Listener = newPipes()
			c.Dial = func(context.Context, string) (net.Conn, error) {
				d.note()
				return nil, errors.New("nobody there")
			}
		})
		h.tr.SetPeers(map[raft.NodeID]string{2: "nowhere"})
		time.Sleep(10 * time.Second)
		pauses := d.pauses(t)
		if len(pauses) < 50 {
			t.Fatalf("dialled %d times in 10 s", len(pauses))
		}
		if pauses[0] > dialPauseMin {
			t.Errorf("the first pause is %v, more than %v", pauses[0], dialPauseMin)
		}
		var different bool
		for i, p := range pauses {
			if p < dialPauseMin/2 || p > dialPauseMax {
				t.Errorf("pause %d is %v", i, p)
			}
			different = different || p != pauses[len(pauses)-1]
		}
		if !different {
			t.Error("all pauses are equal")
		}
		h.tr.Close()
	})
}

func TestRefusedPeerIsDialledSeldomUntilItLives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := dials{began: time.Now()}
		refuse := true
		var mu sync.Mutex
		theirs := newPipes()
		b := newHost(t, 2)
		b.check = func(wire.Hello) wire.HelloReply {
			mu.Lock()
			defer mu.Unlock()
			if refuse {
				return refusing(wire.HelloNotMember)(wire.Hello{})
			}
			return wire.HelloReply{}
		}
		ours := newPipes()
		b.start(func(c *Config) {
			c.Listener = theirs
			c.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return ours.dial(ctx) }
		})
		a := newHost(t, 1).start(func(c *Config) {
			c.Listener = ours
			c.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
				d.note()
				return theirs.dial(ctx)
			}
		})
		a.tr.SetPeers(map[raft.NodeID]string{2: "b"})
		time.Sleep(10 * time.Second)
		pauses := d.pauses(t)
		if len(pauses) < 5 {
			t.Fatalf("dialled %d times in 10 s", len(pauses))
		}
		for i, p := range pauses {
			if p < refusedPause || p > 2*refusedPause {
				t.Errorf("pause %d is %v", i, p)
			}
		}
		mu.Lock()
		refuse = false
		mu.Unlock()
		b.tr.SetPeers(map[raft.NodeID]string{1: "a"})
		synctest.Wait() // no time passes
		if !a.connected(1) {
			t.Error("a peer that was heard is not dialled at once")
		}
		a.tr.Close()
		b.tr.Close()
	})
}

// If a peer closes a connection at once, there is a pause before the next dial. If the connection
// lasted for a while, there is none.
func TestShortLivedConnectionsCountAsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := dials{began: time.Now()}
		theirs := newPipes()
		h := newHost(t, 1).start(func(c *Config) {
			c.Listener = newPipes()
			c.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
				d.note()
				return theirs.dial(ctx)
			}
		})
		h.tr.SetPeers(map[raft.NodeID]string{2: "b"})
		for range 5 {
			receive(t, theirs).Close()
		}
		for i, p := range d.pauses(t) {
			isWithinLink := i%2 == 0 // between the dials of a link's two connections
			if !isWithinLink && (p < dialPauseMin/2 || p > dialPauseMax) {
				t.Errorf("pause %d is %v", i, p)
			}
		}
		s := receive(t, theirs)
		time.Sleep(shortLife)
		s.Close()
		before := time.Now()
		receive(t, theirs)
		if pause := time.Since(before); pause != 0 {
			t.Errorf("dialled again after %v, want at once", pause)
		}
		h.tr.Close()
		theirs.Close()
	})
}

func TestSilentStrangerIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours := newPipes()
		h := newHost(t, 1).start(func(c *Config) { c.Listener = ours })
		began := time.Now()
		conn, err := ours.dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		newStranger(t, conn).ended("silence")
		if d := time.Since(began); d != 5*time.Second {
			t.Errorf("cut off after %v", d)
		}
		synctest.Wait() // the transport counts the failure after it has closed the connection
		if s := h.tr.Stats(); s.FailedHandshakes != 1 {
			t.Errorf("%+v", s)
		}
		h.tr.Close()
	})
}

func TestSilentAcceptorAndSilentReaderAreGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		theirs := newPipes()
		h := newHost(t, 1).start(func(c *Config) {
			c.Listener = newPipes()
			c.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
				return theirs.dial(ctx)
			}
		})
		h.tr.SetPeers(map[raft.NodeID]string{2: "b"})
		silent := accept(t, theirs)
		began := time.Now()
		if _, err := wire.ReadFrame(silent.r, wire.MaxHelloBytes, nil); err != nil {
			t.Fatal(err)
		}
		silent.ended("no answer to a hello")
		if d := time.Since(began); d != 5*time.Second {
			t.Errorf("an acceptor that says nothing is given up after %v", d)
		}
		receive(t, theirs) // it reads nothing after this
		began = time.Now()
		h.await("to meet it", func() bool { return len(h.met) == 1 })
		h.tr.Send(2, []wire.Message{beat(1, 2, 1)})
		h.await("to lose it", func() bool { return len(h.lost) == 1 })
		if d := time.Since(began); d != 5*time.Second {
			t.Errorf("a reader that reads nothing is given up after %v", d)
		}
		h.tr.Close()
		theirs.Close()
	})
}

// broke is a listener that fails because there are no file descriptors left.
type broke struct {
	*pipes
	accepts dials
}

func (b *broke) Accept() (net.Conn, error) {
	b.accepts.note()
	return nil, errors.New("too many open files")
}

func TestAcceptIsTriedAgainWithPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &broke{pipes: newPipes(), accepts: dials{began: time.Now()}}
		h := newHost(t, 1).start(func(c *Config) { c.Listener = b })
		time.Sleep(10 * time.Second)
		h.tr.Close()
		pauses := b.accepts.pauses(t)
		if pauses[0] != 5*time.Millisecond || pauses[len(pauses)-1] != acceptPauseMax {
			t.Errorf("accepted after pauses of %v", pauses)
		}
	})
}

// If a peer never answers, it is dialled again, also where the system does not notice that nothing
// arrives.
func TestPeerThatOwesAnAnswerIsDialledAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		theirs := newPipes()
		h := newHost(t, 1).start(func(c *Config) {
			c.Listener = newPipes()
			c.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return theirs.dial(ctx) }
			c.AnswerTimeout = 10 * time.Second
		})
		h.tr.SetPeers(map[raft.NodeID]string{2: "b"})
		s := receive(t, theirs)
		h.await("to meet it", func() bool { return len(h.met) == 1 })
		began := time.Now()
		var sending sync.WaitGroup
		sending.Go(func() { io.Copy(io.Discard, s.entries.r) }) // a pipe has no buffer for keepalives
		sending.Go(func() {
			for h.stats(2).Breaks == 0 {
				h.tr.Send(2, []wire.Message{beat(1, 2, 1)})
				time.Sleep(time.Second)
			}
		})
		if _, err := io.Copy(io.Discard, s.r); err != nil {
			t.Error(err)
		}
		if d := time.Since(began); d != 11*time.Second {
			t.Errorf("given up after %v", d)
		}
		sending.Wait()
		h.tr.Close()
		theirs.Close()
	})
}

// The connection to a peer that answers is kept, however long it lasts.
func TestPeersThatAnswerAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listeners := map[string]*pipes{"a": newPipes(), "b": newPipes()}
		start := func(id uint64, address string) *host {
			return newHost(t, id).start(func(c *Config) {
				c.Listener = listeners[address]
				c.Dial = func(ctx context.Context, to string) (net.Conn, error) {
					return listeners[to].dial(ctx)
				}
				c.AnswerTimeout = 10 * time.Second
			})
		}
		a, b := start(1, "a"), start(2, "b")
		a.tr.SetPeers(map[raft.NodeID]string{2: "b"})
		b.tr.SetPeers(map[raft.NodeID]string{1: "a"})
		for i := range uint64(30) {
			a.tr.Send(2, []wire.Message{beat(1, 2, i)})
			b.tr.Send(1, []wire.Message{beat(2, 1, i)})
			time.Sleep(2 * time.Second)
		}
		if lost := a.told().lost; len(lost) > 0 {
			t.Errorf("lost %v", lost)
		}
		a.tr.Close()
		b.tr.Close()
	})
}
