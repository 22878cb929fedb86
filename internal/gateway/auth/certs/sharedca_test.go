package certs

import (
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/gateway/auth/certs/certstest"
)

func TestClientCABelowPeerCA(t *testing.T) {
	type list = []*certstest.Cert
	root, foreign := certstest.Root("root"), certstest.Root("foreign")
	middle := root.CA("middle")
	deep := middle.CA("deep")
	for name, c := range map[string]struct {
		clientCA, sent list // sent begins with the issuer of the clients
		inFiles        bool // the node's files show that the CA is below the peers'
	}{
		"the same":                {list{root}, list{root}, true},
		"the same key":            {list{foreign.Reissue(root)}, list{root}, true},
		"directly below":          {list{middle}, list{middle}, true},
		"one of several":          {list{foreign, middle}, list{deep, middle}, true},
		"an unknown intermediate": {list{deep}, list{deep, middle}, false},
		"cross-signed":            {list{foreign}, list{root.Reissue(foreign)}, false},
	} {
		dir := t.TempDir()
		write := func(file string, chain ...*certstest.Cert) string {
			return certstest.Write(t, filepath.Join(dir, file), chain...)
		}
		own, peerCA := write("node", root.Node()), write("root", root)
		k := open(Files{HTTP: Pair{own, own}, Peer: Pair{own, own}, PeerCA: peerCA,
			ClientCA: write("clients", c.clientCA...)})
		warns := func() bool {
			k.settle()
			return strings.Contains(k.warnings(), "can act as a node")
		}
		if warns() != c.inFiles {
			t.Errorf("%s: at the start, the warnings are %q", name, k.warnings())
		}
		leaf := c.sent[0].Node(certstest.Usage(x509.ExtKeyUsageClientAuth))
		client := clientOf(peerCA, write("user", append(list{leaf}, c.sent...)...))
		if err := handshake(client, k.HTTPServer()); err != nil || !warns() {
			t.Errorf("%s: a client gets %v, and the warnings are %q", name, err, k.warnings())
		}
		client.NextProtos = []string{protocolNode}
		if handshake(client, k.PeerServer()) == nil || handshake(client, k.HTTPServer()) == nil {
			t.Errorf("%s: a client passes for a node", name)
		}
		other := write("other", append(list{c.sent[0].Node()}, c.sent...)...)
		if err := connect(k, open(Files{Peer: Pair{other, other}, PeerCA: peerCA})); err != nil {
			t.Errorf("%s: a node with a certificate of that CA is refused: %v", name, err)
		}
		if write("clients", certstest.Root("separate")); warns() {
			t.Errorf("%s: the warning stays with a separate CA", name)
		}
	}
}

func TestClientCABesideOrAbovePeerCA(t *testing.T) {
	root, dir := certstest.Root("root"), t.TempDir()
	peers := root.CA("peers")
	own := certstest.Write(t, filepath.Join(dir, "node"), peers.Node(), peers, root)
	for _, clients := range []*certstest.Cert{root, root.CA("clients")} {
		k := open(Files{HTTP: Pair{own, own}, Peer: Pair{own, own},
			PeerCA:   certstest.Write(t, filepath.Join(dir, "peers"), peers),
			ClientCA: certstest.Write(t, filepath.Join(dir, "clients"), clients)})
		err := connect(k, k)
		if k.settle(); err != nil || k.warnings() != "" {
			t.Errorf("%s: %v, %q", clients.Subject, err, k.warnings())
		}
	}
}
