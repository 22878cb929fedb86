package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// overPipes puts a host on a network without sockets.
func overPipes(network *pipenet.Network, address string) func(*Config) {
	return func(c *Config) {
		c.Listener = AdaptListener(network.Listen(address))
		c.Dial = AdaptDial(network.Dial)
	}
}

func TestForeignConnectionsCarryEverything(t *testing.T) {
	strict := newSecurity(t)
	for name, pair := range map[string][2]*Security{
		"plain": {nil, nil}, "TLS": {strict, strict}, "one plain": {strict.allowingPlain(), nil},
	} {
		var network pipenet.Network
		from, to := newShelf(t, 1), newShelf(t, 2)
		h1 := newHost(t, 1).start(overPipes(&network, "node one"), with(pair[0]))
		h2 := newHost(t, 2).start(overPipes(&network, "node two"), with(pair[1]), takes(to))
		meet(h1, h2)
		h1.tr.Send(2, []wire.Message{{Peer: api.Forward{Batch: make([]byte, 1<<20)}}})
		h2.await(name, func() bool { return len(h2.received[1]) == 1 })
		offer, shipment := from.snapshot(1<<20, 1)
		if err := h1.tr.Ship(t.Context(), 2, shipment); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		to.wants(offer)
		if hello, err := h1.tr.WhoIs(t.Context(), "node two"); hello.Node != 2 {
			t.Errorf("%s: WhoIs: %v", name, err)
		}
		if !h1.tr.Reachable("node two", 60_000) || h1.tr.Reachable("node three", 60_000) {
			t.Errorf("%s: Reachable does not tell a listener from none", name)
		}
		h2.tr.Close()
		h1.await("the loss of node 2", func() bool { return len(h1.lost) > 0 })
	}
}

// Over a bare net.Pipe, a side that aborts the handshake and a side that goes on would both block
// in a write, and report a timeout.
func TestForeignConnectionsNameATLSMismatch(t *testing.T) {
	slow.Long(t)
	synctest.Test(t, func(t *testing.T) {
		own, other := newSecurity(t), newSecurity(t)
		distrusted := &Security{Server: own.Server, Client: own.Client.Clone()}
		distrusted.Client.GetClientCertificate = other.Client.GetClientCertificate
		for want, pair := range map[string][2]*Security{
			"does not use TLS":                    {own, nil},
			"this node has no certificate":        {nil, own},
			"unknown CA":                          {own, other},
			"refuses this node's TLS certificate": {distrusted, own},
		} {
			var network pipenet.Network
			h1 := newHost(t, 1).start(overPipes(&network, "a"), with(pair[0]))
			newHost(t, 2).start(overPipes(&network, "b"), with(pair[1]))
			h1.tr.SetPeers(map[raft.NodeID]string{2: "b"})
			time.Sleep(handshakeTimeout / 2)
			if got := strings.Join(h1.tr.Mismatches(), ""); !strings.Contains(got, want) {
				t.Errorf("mismatches %q, want %q", got, want)
			}
		}
	})
}

// A program's tls.Conn breaks at its first write timeout, and blocks in Close.
func TestForeignConnectionSurvivesDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSecurity(t)
		near, far := net.Pipe()
		peer := tls.Server(far, s.Server)
		defer far.Close()
		go peer.Handshake()
		dial := AdaptDial(func(ctx context.Context, _ string) (net.Conn, error) {
			conn := tls.Client(near, s.Client)
			return conn, conn.HandshakeContext(ctx)
		})
		conn, err := dial(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		data := make([]byte, 1<<20)
		conn.SetWriteDeadline(time.Now().Add(time.Second))
		written, err := conn.Write(data)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("a write that nobody reads: %v", err)
		}
		conn.SetWriteDeadline(time.Time{})
		go conn.Write(data[written:])
		if _, err := io.ReadFull(peer, make([]byte, len(data))); err != nil {
			t.Fatalf("the write was not resumed: %v", err)
		}
		conn.Write([]byte("never read"))
		began := time.Now()
		conn.Close()
		if waited := time.Since(began); waited > 0 {
			t.Errorf("Close blocked for %v of virtual time", waited)
		}
		time.Sleep(bridgeLinger + time.Second)
		if _, err := far.Write([]byte{0}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("the program's connection is still open: %v", err)
		}
	})
}
