package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/drystonetest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestLoop(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
		b := &book{numbers: map[string]string{}}
		c.CompareState(func() string { return fmt.Sprint(b.numbers) })
		commands := c.OpenLog()
		commands.UseFreeze()
		b.follow(commands)
	}, change{"anna", "1"}.encode(), change{"ben", "2"}.encode(), change{"anna", ""}.encode(),
		[]byte("nonsense"))
}

// newCerts writes what a node needs of `drystone cert init`: a CA, and a tokens file.
func newCerts(t *testing.T) (dir string) {
	public, private, _ := ed25519.GenerateKey(nil)
	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: "test"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage:  x509.KeyUsageCertSign,
		NotBefore: time.Now().AddDate(0, -1, 0), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	cert := must(x509.CreateCertificate(rand.Reader, ca, ca, public, private))
	key := must(x509.MarshalPKCS8PrivateKey(private))
	dir = t.TempDir()
	for name, content := range map[string][]byte{
		"ca.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		"ca.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"tokens": nil,
	} {
		must(0, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return dir
}

type node struct {
	t       *testing.T
	config  config
	address string
	stop    func()
}

func startNode(t *testing.T, c config) *node {
	c.dir = t.TempDir()
	n := &node{t: t, config: c}
	n.start(must(net.Listen("tcp", "127.0.0.1:0")))
	return n
}

func (n *node) start(port net.Listener) {
	n.address = port.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- run(ctx, n.config, port) }()
	n.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-stopped; err != nil {
			n.t.Errorf("%s: %v", n.config.name, err)
		}
	})
	n.t.Cleanup(n.stop)
}

// send returns the response to a request, or the error as text.
func (n *node) send(method, path, body string) string {
	request := must(http.NewRequest(method, "http://"+n.address+path, strings.NewReader(body)))
	request.Header.Set("Idempotency-Key", method+path+body[:min(len(body), 3)])
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

// await retries a request until its response has a text so many times.
func (n *node) await(method, path, body, want string, times int) {
	n.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		got := n.send(method, path, body)
		if strings.Count(got, want) == times {
			return
		}
		if time.Now().After(end) {
			n.t.Fatalf("%s %s at %s: got %q, want %q", method, path, n.config.name, got, want)
		}
	}
}

func TestNamedNodesShareTheirPorts(t *testing.T) {
	certs := newCerts(t)
	a := startNode(t, config{name: "a", certs: certs, bootstrap: true})
	b := startNode(t, config{name: "b", certs: certs})
	c := startNode(t, config{name: "c", certs: certs})
	a.await("POST", "/import", `{"anna": "100", "ben": "200"}`, "imported 2", 1)

	stranger := startNode(t, config{name: "stranger", certs: newCerts(t)})
	if got := a.send("POST", "/members", stranger.address); got == "added\n" {
		t.Error("a node with a certificate of another CA was added")
	}

	a.send("POST", "/members", b.address)
	b.await("GET", "/members", "", "voter=true", 2)
	b.send("POST", "/members", c.address) // b is a follower
	c.await("GET", "/members", "", "voter=true", 3)
	c.await("GET", "/members", "", "c voter=true", 1)

	a.stop()
	b.await("PUT", "/numbers/anna", "101", "100\n", 1)
	c.await("PUT", "/numbers/anna", "101", "100\n", 1) // a retry gets the first response
	c.await("GET", "/numbers/anna", "", "101\n", 1)

	a.start(must(net.Listen("tcp", a.address)))
	a.await("GET", "/numbers/anna", "", "101\n", 1)
	a.await("GET", "/numbers/ben", "", "200\n", 1)
	a.await("GET", "/numbers/nobody", "", "the name has no number", 1)
}
