package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// testCA is a CA in a directory of its own.
type testCA struct {
	t         testing.TB
	dir       string
	cert, key []byte
}

func newTestCA(t testing.TB) *testCA {
	ca := &testCA{t: t, dir: t.TempDir()}
	var err error
	if ca.cert, ca.key, err = NewCA(time.Now()); err != nil {
		t.Fatal(err)
	}
	ca.write(CAFile, ca.cert)
	ca.write(CAKeyFile, ca.key)
	return ca
}

func (ca *testCA) path(name string) string { return filepath.Join(ca.dir, name) }

func (ca *testCA) write(name string, parts ...[]byte) string {
	if err := os.WriteFile(ca.path(name), bytes.Join(parts, nil), 0o600); err != nil {
		ca.t.Fatal(err)
	}
	return ca.path(name)
}

// sign writes a certificate for localhost that was signed at a time, with its key in the same file.
func (ca *testCA) sign(name string, at time.Time) Pair {
	cert := must(issue(must(Pair{}.parse(ca.cert, ca.key)), 1, []string{"localhost"}, at))
	key := must(x509.MarshalPKCS8PrivateKey(cert.PrivateKey))
	path := ca.write(name, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Leaf.Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	return Pair{path, path}
}

func open(files Files) *Keyring {
	return must(Open(Config{
		Files: files, Hosts: func() []string { return []string{"localhost"} },
		Warnings: warning.NewBoard(slog.New(slog.DiscardHandler)),
	}))
}

func (k *Keyring) warnings() string { return strings.Join(k.config.Warnings.Messages(), "\n") }

// settle does what Run does in the time that a change needs.
func (k *Keyring) settle() {
	k.refresh(time.Now())
	k.refresh(time.Now())
}

// handshake returns the errors of both sides of a handshake.
func handshake(client, server *tls.Config) error {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	near := must(net.Dial("tcp", l.Addr().String()))
	defer near.Close()
	far := must(l.Accept())
	defer far.Close()
	accepted := make(chan error)
	go func() { accepted <- tls.Server(far, server).Handshake() }()
	return errors.Join(tls.Client(near, client).Handshake(), <-accepted)
}

func connect(a, b *Keyring) error {
	return errors.Join(handshake(a.PeerClient(), b.PeerServer()),
		handshake(b.PeerClient(), a.PeerServer()))
}

func clientOf(ca, cert string) *tls.Config {
	config := must(ClientConfig(ca, cert))
	config.ServerName = "localhost"
	return config
}

func TestPeersNeedACertificateOfThePeerCA(t *testing.T) {
	nodes, web, clients := newTestCA(t), newTestCA(t), newTestCA(t)
	httpCert, clientCert := web.sign("http", time.Now()), clients.sign("client", time.Now())
	k := open(Files{Dir: nodes.dir, HTTP: httpCert, ClientCA: clients.path(CAFile)})
	other := open(Files{Dir: nodes.dir})
	proxy := open(Files{HTTP: httpCert}).HTTPServer()
	tls12 := other.PeerClient()
	tls12.MinVersion, tls12.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	asNode := clientOf(nodes.dir, clientCert.Cert)
	asNode.NextProtos = []string{protocolNode}
	for name, c := range map[string]struct {
		client, server *tls.Config
		ok             bool
	}{
		"a node":                    {other.PeerClient(), k.PeerServer(), true},
		"TLS 1.2":                   {tls12, k.PeerServer(), false},
		"no certificate":            {clientOf(nodes.dir, ""), k.PeerServer(), false},
		"a client's certificate":    {clientOf(nodes.dir, clientCert.Cert), k.PeerServer(), false},
		"an HTTP certificate":       {clientOf(nodes.dir, httpCert.Cert), k.PeerServer(), false},
		"an acceptor of another CA": {k.PeerClient(), proxy, false},

		"HTTP, a client":           {clientOf(web.dir, clientCert.Cert), k.HTTPServer(), true},
		"HTTP, no certificate":     {clientOf(web.dir, ""), k.HTTPServer(), false},
		"HTTP, a node":             {other.HTTPClient("any.example"), k.HTTPServer(), true},
		"HTTP, a client as a node": {asNode, k.HTTPServer(), false},
		"HTTP, a proxy":            {k.HTTPClient("localhost"), proxy, true},
		"HTTP, a misnamed proxy":   {k.HTTPClient("other"), proxy, false},
	} {
		if err := handshake(c.client, c.server); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
	if k.warnings() != "" {
		t.Error(k.warnings())
	}
}

func TestRotationOfTheCA(t *testing.T) {
	old, next := newTestCA(t), newTestCA(t)
	first, second := open(Files{Dir: old.dir}), open(Files{Dir: old.dir})
	outsider := open(Files{Dir: old.dir})
	for step, change := range []func(){
		func() { old.write(CAFile, old.cert, next.cert) },
		func() { old.write(CAKeyFile, next.key) },
		func() { old.write(CAFile, next.cert) },
	} {
		change()
		for _, k := range []*Keyring{first, second} {
			k.settle()
			if err := connect(first, second); err != nil || k.warnings() != "" {
				t.Fatalf("step %d: %v %s", step+1, err, k.warnings())
			}
		}
	}
	if err := handshake(clientOf(next.dir, ""), first.HTTPServer()); err != nil {
		t.Errorf("a client with the new CA: %v", err)
	}
	if handshake(outsider.PeerClient(), first.PeerServer()) == nil {
		t.Error("a node of the old CA still connects")
	}
}

func TestReloadOfAPairInTwoSteps(t *testing.T) {
	ca := newTestCA(t)
	old := must(os.ReadFile(ca.sign("old", time.Now().Add(-89*day)).Cert))
	next := must(os.ReadFile(ca.sign("next", time.Now()).Cert))
	k := open(Files{HTTP: Pair{ca.write("cert", old), ca.write("key", old)}})
	for _, step := range []struct{ file, warning string }{{"key", "does not match"}, {"cert", ""}} {
		ca.write(step.file, next)
		k.settle()
		err := handshake(clientOf(ca.dir, ""), k.HTTPServer())
		if err != nil || !strings.Contains(k.warnings(), step.warning) {
			t.Errorf("after the new %s: %v; warnings: %s", step.file, err, k.warnings())
		}
	}
	if left := time.Until(k.Expiry()["http"]); left < 89*day || k.warnings() != "" {
		t.Errorf("%v left; warnings: %s", left, k.warnings())
	}
}

func TestReloadKeepsWhatWorks(t *testing.T) {
	ca, other := newTestCA(t), newTestCA(t)
	k, peer := open(Files{Dir: ca.dir}), open(Files{Dir: ca.dir})
	for want, damage := range map[string]func(){
		"does not match":     func() { ca.write(CAKeyFile, other.key) },
		"is empty":           func() { ca.write(CAFile) },
		"cut short":          func() { ca.write(CAFile, other.cert, ca.cert[:100]) },
		"no such file":       func() { os.Remove(ca.path(CAKeyFile)) },
		"all users may read": func() { os.Chmod(ca.path(CAKeyFile), 0o644) },
	} {
		damage()
		if k.refresh(time.Now()); k.warnings() != "" {
			t.Errorf("%s: a warning about a change that may be under way: %s", want, k.warnings())
		}
		k.settle()
		if err := connect(k, peer); err != nil || !strings.Contains(k.warnings(), want) {
			t.Errorf("%s: %v; warnings: %s", want, err, k.warnings())
		}
		if _, err := Open(k.config); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: at a start: %v", want, err)
		}
		ca.write(CAFile, ca.cert)
		os.Chmod(ca.write(CAKeyFile, ca.key), 0o640)
		if k.settle(); k.warnings() != "" {
			t.Fatalf("%s: after the fix: %s", want, k.warnings())
		}
	}
}

// Kubernetes replaces the files of a Secret by renaming one symbolic link.
func TestReloadFollowsSymbolicLinks(t *testing.T) {
	old, next, dir := newTestCA(t), newTestCA(t), t.TempDir()
	link := func(target, name string) {
		err := errors.Join(os.Symlink(target, dir+"/new"), os.Rename(dir+"/new", dir+name))
		if err != nil {
			t.Fatal(err)
		}
	}
	link(old.dir, "/..data")
	link("..data/"+CAFile, "/"+CAFile)
	link("..data/"+CAKeyFile, "/"+CAKeyFile)
	k := open(Files{Dir: dir})
	link(next.dir, "/..data")
	k.settle()
	if err := connect(k, open(Files{Dir: next.dir})); err != nil {
		t.Error(err)
	}
}

func TestRenewal(t *testing.T) {
	ca, now := newTestCA(t), time.Now()
	k := open(Files{Dir: ca.dir})
	first := k.peerCertificate()
	if k.refresh(now.Add(day)); k.peerCertificate() != first {
		t.Error("renewed after a day")
	}
	for _, days := range []time.Duration{29, 31, 400, 10, 0} { // the clock is also set back
		at := now.Add(days * day)
		k.refresh(at)
		for _, skew := range []time.Duration{-6 * day, 50 * day} {
			err := verify([]*x509.Certificate{k.peerCertificate().Leaf}, x509.VerifyOptions{
				Roots: k.peerCA.Value().pool, CurrentTime: at.Add(skew), DNSName: "localhost",
			})
			if err != nil || k.warnings() != "" {
				t.Errorf("day %d, skew %v: %v %s", days, skew, err, k.warnings())
			}
		}
	}
	k.config.Hosts = func() []string { return []string{"192.0.2.1"} }
	k.refresh(now)
	if err := k.httpCertificate().Leaf.VerifyHostname("192.0.2.1"); err != nil {
		t.Error(err)
	}
	if k.refresh(now.AddDate(19, 0, 0)); !strings.Contains(k.warnings(), "ca.pem expires at") {
		t.Errorf("after 19 years: %q", k.warnings())
	}
}

func TestWarnings(t *testing.T) {
	ca, other, now := newTestCA(t), newTestCA(t), time.Now()
	for want, files := range map[string]Files{
		"":                  {HTTP: ca.sign("a", now.Add(-79*day))},
		"b expires at":      {HTTP: ca.sign("b", now.Add(-82*day))},
		"c expired at":      {Peer: ca.sign("c", now.Add(-91*day)), PeerCA: ca.path(CAFile)},
		"machine's clock":   {HTTP: ca.sign("d", now.Add(8*day))},
		"unknown authority": {Peer: other.sign("e", now), Dir: ca.dir},
		"can act as a node": {Dir: ca.dir, ClientCA: ca.path(CAFile)},
	} {
		if got := open(files).warnings(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expiry := open(Files{Dir: ca.dir, HTTP: ca.sign("f", now.Add(-10*day))}).Expiry()
	for use, want := range map[string]time.Time{
		"http": now.Add(80 * day), "peer": now.Add(90 * day), "ca": now.AddDate(20, 0, 0),
	} {
		if expiry[use].Sub(want).Abs() > time.Hour {
			t.Errorf("%s expires at %v, want %v", use, expiry[use], want)
		}
	}
}

func TestParseAsPeopleSaveIt(t *testing.T) {
	a, b := string(newTestCA(t).cert), string(newTestCA(t).cert)
	for name, content := range map[string]string{
		"BOM and CRLF":     strings.ReplaceAll("\ufeff"+a+"\ufeff"+b, "\n", "\r\n"),
		"no final newline": strings.TrimSpace(a) + strings.TrimSpace(b),
		"indented":         strings.ReplaceAll("# old\n"+a+"new:\n"+b, "\n", " \n  "),
		"UTF-16":           "\xff\xfe" + strings.Join(strings.Split(a+b, ""), "\x00") + "\x00",
	} {
		if all, err := parseCertificates("f", []byte(content)); len(all) != 2 {
			t.Errorf("%s: %d certificates, %v", name, len(all), err)
		}
	}
}

func FuzzParse(f *testing.F) {
	ca := newTestCA(f)
	f.Add(append(ca.cert, ca.key...))
	f.Fuzz(func(t *testing.T, content []byte) {
		trusted, caErr := parseAuthorities("f", content)
		if caErr == nil && len(trusted.list) == 0 {
			t.Error("no CA, and no error")
		}
		pair, err := Pair{}.parse(content, content)
		if err == nil && (caErr != nil || pair.Leaf == nil) {
			t.Errorf("a pair without a certificate: %v", caErr)
		}
		if _, clientErr := parseClientPair("f", content, false); (clientErr == nil) != (err == nil) {
			t.Errorf("a client gets %v, and a node %v", clientErr, err)
		}
	})
}
