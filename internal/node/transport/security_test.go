package transport

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/raft"
)

// newSecurity returns the settings of the nodes of a new CA.
func newSecurity(t *testing.T) *Security {
	dir := t.TempDir()
	cert, key, err := certs.NewCA(time.Now())
	for name, content := range map[string][]byte{certs.CAFile: cert, certs.CAKeyFile: key} {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), content, 0o600)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	k, err := certs.Open(certs.Config{Files: certs.Files{Dir: dir}})
	if err != nil {
		t.Fatal(err)
	}
	return &Security{Server: k.PeerServer(), Client: k.PeerClient()}
}

func with(s *Security) func(*Config) { return func(c *Config) { c.Security = s } }

func (s Security) allowingPlain() *Security {
	s.AllowPlain = true
	return &s
}

func TestTLSWherePeersHaveIt(t *testing.T) {
	strict := newSecurity(t)
	lenient := strict.allowingPlain()
	for name, pair := range map[string][2]*Security{
		"both strict": {strict, strict}, "one lenient": {strict, lenient},
		"both lenient": {lenient, lenient}, "one plain": {lenient, nil},
	} {
		h1, h2 := newHost(t, 1).start(with(pair[0])), newHost(t, 2).start(with(pair[1]))
		meet(h1, h2)
		h1.tr.Send(2, []wire.Message{{Peer: api.Forward{Batch: make([]byte, 1<<20)}}})
		h2.await(name, func() bool { return len(h2.received[1]) == 1 })
		p := h1.tr.peer(2)
		p.mu.Lock()
		for _, l := range []*link{p.in, p.out} {
			if _, secure := l.conn.(*secureConn); secure != (pair[1] != nil) {
				t.Errorf("%s: TLS is %v", name, secure)
			}
		}
		p.mu.Unlock()
		if hello, err := pair[0].WhoIs(t.Context(), h2.address()); hello.Node != 2 {
			t.Errorf("%s: WhoIs: %v", name, err)
		}
	}
}

func TestTLSRefusesAPeerBeforeItsFirstFrame(t *testing.T) {
	own, foreign := newSecurity(t), newSecurity(t)
	h := newHost(t, 1)
	h.check = func(wire.Hello) wire.HelloReply {
		t.Error("a hello was read")
		return wire.HelloReply{}
	}
	h.start(with(own))
	for name, config := range map[string]*tls.Config{
		"no TLS":         nil,
		"no certificate": {InsecureSkipVerify: true},
		"another CA": {
			InsecureSkipVerify: true, GetClientCertificate: foreign.Client.GetClientCertificate,
		},
	} {
		conn, err := net.Dial("tcp", h.address())
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(patience))
		if config != nil {
			conn = tls.Client(conn, config)
		}
		conn.Write(wire.AppendHelloFrame(nil, wire.Hello{Protocol: wire.Protocol, Node: 2, To: 1}))
		if answer, err := io.ReadAll(conn); len(answer) > 0 || os.IsTimeout(err) {
			t.Errorf("%s: answered with %q, %v", name, answer, err)
		}
		conn.Close()
	}
}

func TestTLSMismatchNamesItsCause(t *testing.T) {
	own, foreign := newSecurity(t), newSecurity(t)
	distrusting := &Security{Server: own.Server, Client: own.Client.Clone()}
	distrusting.Client.GetClientCertificate = foreign.Client.GetClientCertificate
	for want, pair := range map[string][2]*Security{
		"does not use TLS":                    {own, nil},
		"this node has no certificate":        {nil, own},
		"unknown CA":                          {own.allowingPlain(), foreign.allowingPlain()},
		"refuses this node's TLS certificate": {distrusting, own},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			h1, h2 := newHost(t, 1).start(with(pair[0])), newHost(t, 2).start(with(pair[1]))
			h1.tr.SetPeers(map[raft.NodeID]string{2: h2.address()})
			poll, limit := time.NewTicker(10*time.Millisecond), time.Now().Add(patience)
			defer poll.Stop()
			for !strings.Contains(strings.Join(h1.tr.Mismatches(), ""), want) {
				if (<-poll.C).After(limit) {
					t.Fatalf("mismatches: %q", h1.tr.Mismatches())
				}
			}
			if len(h1.told().met) > 0 {
				t.Error("the nodes have met")
			}
		})
	}
}

// A write that is slower than its deadline must not break the TLS connection.
func TestTLSSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newShelf(t, 1), newShelf(t, 2)
		o, s := a.snapshot(256<<10, 1)
		h1, h2 := slowPair(t, 0, takes(b), with(newSecurity(t)))
		defer h1.tr.Close()
		defer h2.tr.Close()
		h1.tr.Send(2, []wire.Message{{Peer: api.Forward{Batch: make([]byte, 256<<10)}}})
		if err := h1.tr.Ship(t.Context(), 2, s); err != nil {
			t.Fatal(err)
		}
		b.wants(o)
		time.Sleep(time.Minute)
		if got, lost := len(h2.told().received[1]), h1.told().lost; got != 1 || len(lost) > 0 {
			t.Errorf("%d messages arrived; lost peers: %v", got, lost)
		}
	})
}
