package transport

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// slowPair connects two hosts. The second reads 8 KiB a second of what the first writes, through a
// buffer of so many KiB.
func slowPair(t *testing.T, bufferKiB int, receiver func(*Config), both ...func(*Config)) (
	h1, h2 *host,
) {
	shared := func(c *Config) {
		for _, change := range both {
			change(c)
		}
	}
	ours, theirs := newPipes(), newPipes()
	h1 = newHost(t, 1).start(shared, func(c *Config) {
		c.Listener = ours
		c.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			far, err := theirs.dial(ctx)
			if err != nil {
				return nil, err
			}
			near, proxy := net.Pipe()
			go relay(proxy, far, bufferKiB, time.Second/8)
			go relay(far, proxy, 0, 0)
			return near, nil
		}
	})
	h2 = newHost(t, 2).start(shared, receiver, func(c *Config) {
		c.Listener = theirs
		c.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return ours.dial(ctx) }
	})
	meet(h1, h2)
	return h1, h2
}

// relay copies a connection in pieces of 1 KiB, with a delay after each.
func relay(from, to net.Conn, bufferKiB int, delay time.Duration) {
	pieces, ended := make(chan []byte, bufferKiB), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			piece := make([]byte, 1<<10)
			n, err := from.Read(piece)
			if err != nil {
				close(pieces)
				return
			}
			pieces <- piece[:n]
		}
	}()
	for piece := range pieces {
		if _, err := to.Write(piece); err != nil {
			from.Close()
			continue
		}
		select {
		case <-time.After(delay):
		case <-ended:
		}
	}
	to.Close()
}

// TestShipSlowLink: a buffer on the way holds a minute of data, so the sender sees no progress of
// its own for longer than the timeout.
func TestShipSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newShelf(t, 1), newShelf(t, 2)
		o, s := a.snapshot(1<<20, 1)
		h1, h2 := slowPair(t, 480, takes(b))
		defer h1.tr.Close()
		defer h2.tr.Close()
		if err := h1.tr.Ship(t.Context(), 2, s); err != nil {
			t.Fatal(err)
		}
		b.wants(o)
	})
}

// TestSendSlowLink: a message that takes longer than the write timeout arrives, as bytes move.
func TestSendSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h1, h2 := slowPair(t, 0, func(*Config) {})
		defer h1.tr.Close()
		defer h2.tr.Close()
		h1.await("a connection", func() bool { return len(h1.met) == 2 })
		h1.tr.Send(2, []wire.Message{{Peer: api.Forward{Batch: make([]byte, 256<<10)}}})
		time.Sleep(time.Minute)
		if got, lost := len(h2.told().received[1]), h1.told().lost; got != 1 || len(lost) > 0 {
			t.Errorf("%d messages arrived; lost peers: %v", got, lost)
		}
	})
}
