package certs

import (
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs/certstest"
)

type certList = []*certstest.Cert

// ownPKI returns the files of a node whose ports share a certificate.
func ownPKI(t *testing.T, root *certstest.Cert, chain ...*certstest.Cert) Files {
	dir := t.TempDir()
	path := certstest.Write(t, filepath.Join(dir, "node.pem"), chain...)
	return Files{
		HTTP: Pair{path, path}, Peer: Pair{path, path},
		PeerCA: certstest.Write(t, filepath.Join(dir, "root.pem"), root),
	}
}

// expect checks that all warnings have a kind, and that one contains a text. "" expects none.
func (k *Keyring) expect(t *testing.T, kind warning.Kind, text string) {
	t.Helper()
	all := k.config.Warnings.Merge(nil)
	for _, w := range all {
		if w.Kind != kind {
			t.Errorf("got %s, want %q", w, kind)
		}
	}
	if !strings.Contains(k.warnings(), text) {
		t.Errorf("the warnings %q lack %q", all, text)
	}
}

func TestChainEndsWithItsWeakestLink(t *testing.T) {
	root, days := certstest.Root("root", certstest.Days(-1000, 3000)), certstest.Days
	ending, expired := root.CA("ending", days(-1000, 2)), root.CA("expired", days(-1000, -1))
	below, renewed := ending.CA("below"), root.Reissue(expired, days(-1, 200))
	crossSigned := certstest.Root("retired").Reissue(root, days(-1000, -1))
	for name, c := range map[string]struct {
		chain certList
		days  int
		kind  warning.Kind
		text  string
	}{
		"an intermediate": {certList{ending.Node(), ending}, 2, warning.CertificateExpiring, "=ending"},
		"the upper of two, in any order": {
			certList{below.Node(), ending, below}, 2, warning.CertificateExpiring, "=ending"},
		"expired": {certList{expired.Node(), expired}, -1, warning.CertificateUnusable, "=expired"},

		"beside its renewal":           {chain: certList{expired.Node(), expired, renewed}, days: 200},
		"an unrelated CA":              {chain: certList{root.Node(), expired}, days: 365},
		"an expired cross-certificate": {chain: certList{root.Node(), crossSigned}, days: 365},
	} {
		t.Run(name, func(t *testing.T) {
			k := open(ownPKI(t, root, c.chain...))
			k.expect(t, c.kind, c.text)
			for use, days := range map[string]int{"http": c.days, "peer": c.days, "ca": 3000} {
				if got := k.Expiry()[use]; got.Sub(time.Now().AddDate(0, 0, days)).Abs() > time.Hour {
					t.Errorf("%s expires at %v, not in %d days", use, got, days)
				}
			}
		})
	}
	httpOnly := Files{HTTP: ownPKI(t, root, ending.Node(), ending).HTTP}
	open(httpOnly).expect(t, warning.CertificateExpiring, "=ending")
}

func TestUselessCertificateDoesNotReplaceAGoodOne(t *testing.T) {
	root, days := certstest.Root("root"), certstest.Days
	middle, expired := root.CA("middle"), root.CA("expired", days(-9, -1))
	onlyServer, onlyClient := certstest.Usage(x509.ExtKeyUsageServerAuth),
		certstest.Usage(x509.ExtKeyUsageClientAuth)
	restricted := root.CA("restricted", onlyServer)
	otherName := func(c *x509.Certificate) { c.DNSNames = []string{"other.example"} }
	for name, c := range map[string]struct {
		chain       certList
		http, peers bool // refuse it
		text        string
	}{
		"no clientAuth":        {certList{root.Node(onlyServer)}, false, true, "usage clientAuth"},
		"no serverAuth":        {certList{root.Node(onlyClient)}, true, true, "usage serverAuth"},
		"a restricted issuer":  {certList{restricted.Node(), restricted}, false, true, "=restricted"},
		"expired":              {certList{root.Node(days(-9, -1))}, true, true, "expired at"},
		"not valid yet":        {certList{root.Node(days(1, 90))}, true, true, "not valid before"},
		"an expired issuer":    {certList{expired.Node(), expired}, true, true, "=expired"},
		"without its chain":    {certList{middle.Node()}, false, true, "its intermediate CA"},
		"of another CA":        {certList{certstest.Root("other").Node()}, false, true, "unknown auth"},
		"for another hostname": {certList{root.Node(otherName)}, true, false, "none of this node's"},
	} {
		t.Run(name, func(t *testing.T) {
			good := middle.Node()
			files := ownPKI(t, root, good, middle)
			k, peer := open(files), open(files)
			certstest.Write(t, files.Peer.Cert, c.chain...)
			k.settle()
			if name == "of another CA" && !k.config.Warnings.Clear(warning.CertificateSuspect, "http") {
				t.Error("HTTP has taken the certificate without a warning")
			}
			k.expect(t, warning.CertificateNotReplaced, c.text)
			http, peers := k.httpCertificate().Leaf, k.peerCertificate().Leaf
			if good.Equal(http) != c.http || good.Equal(peers) != c.peers {
				t.Errorf("kept for HTTP: %t, and for peers: %t", good.Equal(http), good.Equal(peers))
			}
			if err := connect(k, peer); err != nil {
				t.Error(err)
			}
			if c.peers {
				open(files).expect(t, warning.CertificateUnusable, "new connections fail")
			}
			next := middle.Node()
			certstest.Write(t, files.Peer.Cert, next, middle)
			k.settle()
			k.expect(t, "", "")
			if !next.Equal(k.httpCertificate().Leaf) || !next.Equal(k.peerCertificate().Leaf) {
				t.Error("the fixed certificate is not in force")
			}
		})
	}
}

func TestCertificateComesIntoForceWhenItIsValid(t *testing.T) {
	root := certstest.Root("root")
	files, next := ownPKI(t, root, root.Node()), root.Node(certstest.Days(1, 90))
	k := open(files)
	certstest.Write(t, files.Peer.Cert, next)
	k.settle()
	k.refresh(time.Now().Add(2 * day))
	if k.expect(t, "", ""); !next.Equal(k.peerCertificate().Leaf) {
		t.Error("the former certificate is still in force")
	}
}

func TestNewCAAndCertificateInEitherOrder(t *testing.T) {
	old, next := certstest.Root("old"), certstest.Root("next")
	for first := range 2 {
		files := ownPKI(t, old, old.Node())
		k, oldPeer, nextPeer := open(files), open(files), open(ownPKI(t, next, next.Node()))
		steps := []func(){
			func() { certstest.Write(t, files.PeerCA, next) },
			func() { certstest.Write(t, files.Peer.Cert, next.Node()) },
		}
		steps[first]()
		k.settle()
		if k.config.Warnings.Clear(warning.CertificateSuspect, "http") != (first == 1) {
			t.Error("HTTP must have a warning exactly while its certificate has an unknown CA")
		}
		k.expect(t, warning.CertificateNotReplaced, "is not valid under the CAs in")
		if err := connect(k, oldPeer); err != nil {
			t.Errorf("after one step: %v", err)
		}
		steps[1-first]()
		k.settle()
		k.expect(t, "", "")
		if err := connect(k, nextPeer); err != nil || connect(k, oldPeer) == nil {
			t.Errorf("after both steps, the new CA gives %v, or the old one still works", err)
		}
	}
}

func TestExpiredCAsDoNotReplaceGoodOnes(t *testing.T) {
	ca, clients := newTestCA(t), certstest.Root("clients")
	files := Files{Dir: ca.dir, ClientCA: certstest.Write(t, ca.path("clients.pem"), clients)}
	client := clientOf(ca.dir, certstest.Write(t, ca.path("client.pem"), clients.Node()))
	k, peer := open(files), open(files)
	for _, name := range []string{CAFile, CAKeyFile, "clients.pem"} {
		certstest.Write(t, ca.path(name), clients.Reissue(clients, certstest.Days(-9, -1)))
	}
	k.settle()
	k.expect(t, warning.CertificateNotReplaced, "ca.pem expired at")
	k.expect(t, warning.CertificateNotReplaced, "clients.pem expired at")
	if a, b := connect(k, peer), handshake(client, k.HTTPServer()); a != nil || b != nil {
		t.Errorf("a peer gets %v, and a client %v", a, b)
	}
}
