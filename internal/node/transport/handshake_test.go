package transport

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

func refusing(code wire.HelloCode) func(wire.Hello) wire.HelloReply {
	return func(wire.Hello) wire.HelloReply {
		return wire.HelloReply{Code: code, Detail: "because the test says so"}
	}
}

// The answer of one side's Handler arrives unchanged at the other, and no message of a refused peer
// is delivered.
func TestRefusalsArriveTyped(t *testing.T) {
	for _, code := range []wire.HelloCode{
		wire.HelloOtherCluster, wire.HelloWiped, wire.HelloNotMember,
	} {
		t.Run(string(code), func(t *testing.T) {
			a, b := newHost(t, 1), newHost(t, 2)
			b.check = refusing(code)
			a.start()
			b.start()
			a.tr.SetPeers(map[raft.NodeID]string{2: b.address()})
			a.tr.Send(2, []wire.Message{beat(1, 2, 1)})
			a.await("a refusal", func() bool { return len(a.refused) == 1 })
			got := a.told().refused[0]
			if got.Code != code || got.Detail == "" || got.Hello.Node != 2 {
				t.Errorf("refused by %+v", got)
			}
			if s := a.stats(2); s.Refusal.Code != code || s.Outbound {
				t.Errorf("%+v", s)
			}
			if len(a.told().met)+len(b.told().met) != 0 {
				t.Errorf("met %v and %v", a.told().met, b.told().met)
			}
			if s := b.tr.Stats(); s.Refused != 1 || len(s.Peers) != 0 {
				t.Errorf("%+v", s)
			}
		})
	}
}

// The dialer decides, too. If it refuses an acceptor that has accepted it, it says so, and neither
// side reports the other as connected.
func TestDialerRefuses(t *testing.T) {
	a, b := newHost(t, 1), newHost(t, 2)
	a.check = refusing(wire.HelloWiped)
	a.start()
	b.start()
	a.tr.SetPeers(map[raft.NodeID]string{2: b.address()})
	b.await("a refusal", func() bool { return len(b.refused) == 1 })
	if got := b.told().refused[0]; got.Code != wire.HelloWiped || got.Detail == "" {
		t.Errorf("refused by %+v", got)
	}
	if len(a.told().met)+len(b.told().met) != 0 {
		t.Errorf("met %v and %v", a.told().met, b.told().met)
	}
}

// A transport reports a failed dial, and the address at which a caller may be listening. It dials a
// new address without waiting for a dial that hangs.
func TestMissAndSourceAreReported(t *testing.T) {
	b, stranger := newHost(t, 2).start(), newHost(t, 3).start()
	_, port, _ := net.SplitHostPort(b.address())
	b.note(func() { b.hello.Peer = "stale.invalid:" + port })
	var missed, source string
	var answer wire.Hello
	hangs := make(chan struct{})
	a := newHost(t, 1)
	a.start(func(c *Config) {
		c.Missed = func(_ raft.NodeID, address string, h wire.Hello) {
			a.note(func() { missed, answer = address, h })
		}
		c.CalledFrom = func(_ raft.NodeID, address string) { a.note(func() { source = address }) }
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if address != "hangs" {
				return newResolver(ctx).dial(ctx, address)
			}
			close(hangs)
			<-ctx.Done()
			return nil, ctx.Err()
		}
	})
	a.tr.SetPeers(map[raft.NodeID]string{2: stranger.address()})
	a.await("a miss", func() bool { return missed == stranger.address() && answer.Node == 3 })
	a.tr.SetPeers(map[raft.NodeID]string{2: "hangs"})
	<-hangs
	b.tr.SetPeers(map[raft.NodeID]string{1: a.address()})
	a.await("the source", func() bool { return source == b.address() })
	a.tr.SetPeers(map[raft.NodeID]string{2: b.address()})
	a.await("a connection each way", func() bool { return a.connected(1) })
}

func TestWrongNodeIsRefusedByTheOneAddressed(t *testing.T) {
	a, b := newHost(t, 1).start(), newHost(t, 2).start()
	a.tr.SetPeers(map[raft.NodeID]string{3: b.address()})
	a.await("a refusal", func() bool { return len(a.refused) == 1 })
	if got := a.told().refused[0]; got.Code != wire.HelloWrongNode ||
		got.Detail != "the connection reached node 2, but was meant for node 3" {
		t.Errorf("refused by %+v", got)
	}
}

// If an acceptor does not check for which node a connection is meant, the dialer notices.
func TestWrongNodeIsRefusedByTheDialer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a := newHost(t, 1).start()
	a.tr.SetPeers(map[raft.NodeID]string{2: l.Addr().String()})
	s := accept(t, l)
	if _, err := wire.ReadFrame(s.r, wire.MaxHelloBytes, nil); err != nil {
		t.Fatal(err)
	}
	s.say(wire.AppendHelloReplyFrame(nil, wire.HelloReply{
		Hello: wire.Hello{Protocol: wire.Protocol, Node: 3, To: 1},
	}))
	r, err := readReply(s.r)
	if err != nil || r.Code != wire.HelloWrongNode || r.Detail == "" {
		t.Errorf("answered %+v, %v", r, err)
	}
	s.ended("after a refusal")
}

func TestHellosRefusedByTheTransport(t *testing.T) {
	h := newHost(t, 1).start()
	join(h, 5)
	good := strangerHello(t, 2, 1)
	good.Boot = 5
	for _, c := range []struct {
		name   string
		change func(*wire.Hello)
		want   wire.HelloCode
	}{
		{"an old protocol", func(h *wire.Hello) { h.Protocol = wire.MinProtocol - 1 }, wire.HelloVersion},
		{"for another", func(h *wire.Hello) { h.To = 3 }, wire.HelloWrongNode},
		{"for nobody", func(h *wire.Hello) { h.To = 0 }, wire.HelloWrongNode},
		{"from itself", func(h *wire.Hello) { h.Node = 1 }, wire.HelloWrongNode},
		{"from nobody", func(h *wire.Hello) { h.Node = 0 }, wire.HelloWrongNode},
		{"an older boot", func(h *wire.Hello) { h.Boot = 4 }, wire.HelloWiped},
		{"a copy at the same boot", func(h *wire.Hello) { h.Life = 4 }, wire.HelloWiped},
		{"a later protocol", func(h *wire.Hello) { h.Protocol = wire.Protocol + 1 }, wire.HelloOK},
	} {
		hello := good
		c.change(&hello)
		r := call(h).introduce(hello)
		if r.Code != c.want || (r.Detail == "") != (c.want == wire.HelloOK) {
			t.Errorf("%s: %+v, want %q", c.name, r, c.want)
		}
		if r.Hello.Node != 1 || r.Hello.To != hello.Node {
			t.Errorf("%s: the acceptor introduces itself as %+v", c.name, r.Hello)
		}
	}
}

func TestWhatIsNoHelloEndsTheConnection(t *testing.T) {
	h := newHost(t, 1).start()
	tooLong := wire.AppendHelloFrame(nil, wire.Hello{
		Cluster: strings.Repeat("c", wire.MaxHelloBytes),
	})
	for name, bytes := range map[string][]byte{
		"http":        []byte("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"),
		"a message":   wire.AppendFrame(nil, beat(2, 1, 1)),
		"a long one":  tooLong,
		"an answer":   wire.AppendHelloReplyFrame(nil, wire.HelloReply{}),
		"zeros":       make([]byte, 64),
		"bad a check": {2, 0, 0, 0, 0, 0, 0, 0, 1, 32},
	} {
		s := call(h)
		s.say(bytes)
		s.ended(name)
	}
	if len(h.told().met)+len(h.told().received) != 0 {
		t.Errorf("met %v, received %v", h.told().met, h.told().received)
	}
}

// Messages are read only once both sides have agreed. Here the dialer never does.
func TestNothingIsReadBeforeBothAgree(t *testing.T) {
	h := newHost(t, 1).start()
	s := call(h)
	s.introduce(strangerHello(t, 2, 1))
	s.say(wire.AppendFrame(nil, beat(2, 1, 1)))
	s.ended("a message in place of the dialer's verdict")
	if len(h.told().met)+len(h.told().received) != 0 {
		t.Errorf("met %v, received %v", h.told().met, h.told().received)
	}
}

func TestSilentCrowdKeepsNobodyOut(t *testing.T) {
	h := newHost(t, 1).start()
	first := call(h)
	for range maxHandshakes {
		call(h)
	}
	first.ended("the oldest of a crowd")
	peer := join(h, 1)
	for range 2 * maxHandshakes {
		call(h)
	}
	peer.say(wire.AppendFrame(nil, beat(2, 1, 1)))
	h.await("a message of a peer in a crowd", func() bool { return len(h.received[2]) == 1 })
	if s := h.tr.Stats(); s.Evicted < 1 || s.PendingHandshakes > maxHandshakes {
		t.Errorf("%+v", s)
	}
}

// accept accepts one connection.
func accept(t testing.TB, l net.Listener) *stranger {
	t.Helper()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return newStranger(t, conn)
}

// receive accepts both connections of a link as node 2, with their whole handshakes, and returns
// the control connection.
func receive(t testing.TB, l net.Listener) *stranger {
	t.Helper()
	open := func(features uint64) *stranger {
		s := accept(t, l)
		if _, err := wire.ReadFrame(s.r, wire.MaxHelloBytes, nil); err != nil {
			t.Fatal(err)
		}
		hello := strangerHello(t, 2, 1)
		hello.Features = features
		s.say(wire.AppendHelloReplyFrame(nil, wire.HelloReply{Hello: hello}))
		if r, err := readReply(s.r); err != nil || r.Code != wire.HelloOK {
			t.Fatalf("answered %+v, %v", r, err)
		}
		return s
	}
	control := open(0)
	control.entries = open(wire.FeatureEntries)
	return control
}
