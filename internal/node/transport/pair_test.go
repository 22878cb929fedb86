package transport

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// lossyConn discards what is written while isDropping is set.
type lossyConn struct {
	net.Conn
	isDropping atomic.Bool
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if c.isDropping.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// oneWay lets node 1 dial node 2, and returns its connections as it opens them. It refuses each
// dial for which refuses returns true; the first dial has the number 1.
func oneWay(t *testing.T, refuses func(dial int) bool) (from, to *host, conns chan *lossyConn) {
	theirs := newPipes()
	conns = make(chan *lossyConn, 100)
	to = newHost(t, 2).start(func(c *Config) { c.Listener = theirs })
	dials := 0
	from = newHost(t, 1).start(func(c *Config) {
		c.Listener = newPipes()
		c.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			dials++
			if refuses(dials) {
				return nil, errors.New("refused")
			}
			conn, err := theirs.dial(ctx)
			lossy := &lossyConn{Conn: conn}
			conns <- lossy
			return lossy, err
		}
	})
	from.tr.SetPeers(map[raft.NodeID]string{2: "two"})
	to.await("a link", func() bool { return len(to.met) > 0 })
	synctest.Wait()
	return from, to, conns
}

func refusesNone(int) bool { return false }

func TestPairHeartbeatPassesALargeEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h1, h2 := slowPair(t, 0, func(*Config) {})
		defer h1.tr.Close()
		defer h2.tr.Close()
		defer h2.await("the entry", func() bool { return len(h2.received[1]) == 21 })
		h1.tr.Send(2, []wire.Message{{Peer: api.Forward{Batch: make([]byte, 128<<10)}}})
		for n := range 20 {
			h1.tr.Send(2, []wire.Message{beat(1, 2, uint64(n))})
			time.Sleep(time.Second / 2)
			if got := len(h2.told().received[1]); got != n+1 {
				t.Fatalf("%d of %d heartbeats have arrived", got, n+1)
			}
		}
	})
}

func TestPairEndsTogether(t *testing.T) {
	for _, broken := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			from, to, conns := oneWay(t, refusesNone)
			defer from.tr.Close()
			defer to.tr.Close()
			pair := []*lossyConn{<-conns, <-conns}
			pair[broken].Close()
			to.await("another link", func() bool { return len(to.met) == 2 })
			if got := to.told().order; !slices.Equal(got, []string{"met", "lost", "met"}) {
				t.Errorf("after the end of connection %d: %v", broken, got)
			}
			if _, err := pair[1-broken].Write([]byte{0}); err == nil {
				t.Errorf("the other connection has outlived connection %d", broken)
			}
		})
	}
}

func TestPairNeedsBothConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to, conns := oneWay(t, func(dial int) bool { return dial == 2 })
		defer from.tr.Close()
		defer to.tr.Close()
		time.Sleep(2 * pairTimeout)
		if got := to.told().order; len(conns) != 3 || !slices.Equal(got, []string{"met"}) {
			t.Errorf("after %d connections: %v", len(conns), got)
		}
		if pending := to.tr.Stats().PendingHandshakes; pending != 0 {
			t.Errorf("%d connections still wait", pending)
		}
	})
}

func TestPairHoldsHeartbeatsDuringAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to, conns := oneWay(t, refusesNone)
		defer from.tr.Close()
		defer to.tr.Close()
		// The tally counts each message of a burst. Otherwise the receiver's count would stay ahead.
		const burst = 3
		from.tr.Send(2, slices.Repeat(entries(1, 100), burst))
		to.await("the burst", func() bool { return len(to.received[1]) == burst })
		<-conns
		(<-conns).isDropping.Store(true)
		from.tr.Send(2, entries(1, 100))
		for n := range 20 {
			synctest.Wait()
			from.tr.Send(2, []wire.Message{beat(1, 2, uint64(n))})
			time.Sleep(50 * time.Millisecond)
		}
		if got := len(to.told().received[1]) - burst; got != 4 {
			t.Errorf("%d heartbeats have arrived, want those of half an election timeout", got)
		}
		to.await("another link", func() bool { return len(to.met) == 2 })
	})
}
