package e2e

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/proof/poll"
	"github.com/drystone-store/drystone/internal/proof/proc"
	"github.com/drystone-store/drystone/internal/proof/slow"
)

// pushers push unique values to the stack "secure". A push that fails fails the test.
type pushers struct {
	t       *testing.T
	stopped atomic.Bool
	running sync.WaitGroup
	counts  []*atomic.Int64 // of each pusher's acknowledged values
}

func newPushers(t *testing.T) *pushers {
	p := &pushers{t: t}
	t.Cleanup(p.stop)
	return p
}

func (p *pushers) add(push func(value string) error) {
	id, count := len(p.counts), new(atomic.Int64)
	p.counts = append(p.counts, count)
	p.running.Go(func() {
		for !p.stopped.Load() {
			if err := push(fmt.Sprint(id, "-", count.Load())); err != nil {
				p.t.Errorf("pusher %d: %v", id, err)
				return
			}
			count.Add(1)
		}
	})
}

func (p *pushers) addClient(c *client.Client) {
	p.add(func(value string) error {
		_, err := pushValue(c, "secure", value, client.WriteOptions{})
		return err
	})
}

// addCommand adds a pusher that runs the command line for each value.
func (p *pushers) addCommand(flags ...string) {
	binary := proc.Binary(p.t)
	p.add(func(value string) error {
		args := append([]string{"push", "secure", value, "--timeout", "1m"}, flags...)
		if out, err := exec.Command(binary, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}

// goOn waits until each pusher has some more acknowledged values.
func (p *pushers) goOn() {
	for _, count := range p.counts {
		goal := count.Load() + 3
		poll.Eventually(p.t, "more pushes", func() bool { return count.Load() >= goal || p.t.Failed() })
	}
}

func (p *pushers) stop() {
	p.stopped.Store(true)
	p.running.Wait()
}

// check stops the pushers, and checks that the stack has each of their values once, and no other.
func (p *pushers) check(c *client.Client) {
	p.goOn()
	p.stop()
	found, want := map[string]int{}, 0
	for offset := uint64(0); ; {
		page, err := c.Items(p.t.Context(), "secure", offset, 1000, client.ReadOptions{})
		if err != nil {
			p.t.Fatal(err)
		}
		if len(page.Values) == 0 {
			break
		}
		for _, value := range page.Values {
			found[string(value)]++
			offset++
		}
	}
	for id, count := range p.counts {
		for i := range count.Load() {
			want++
			if found[fmt.Sprint(id, "-", i)] != 1 {
				p.t.Errorf("%d-%d is on the stack %d times", id, i, found[fmt.Sprint(id, "-", i)])
			}
		}
	}
	if len(found) != want {
		p.t.Errorf("%d values were pushed, and the stack has %d", want, len(found))
	}
	p.t.Logf("%d pushes", want)
}

// secureClient returns a client that knows one node, and discovers the others.
func secureClient(t *testing.T, n *proc.Node, config *tls.Config, token string) *client.Client {
	c, err := client.New(client.Options{
		Endpoints: []string{n.HTTP}, TLS: config, Token: token, Timeout: proc.Timeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// callOnce sends one request on a new connection, without a retry.
func callOnce(config *tls.Config, token, method, url, body string) (status int, reply string) {
	r, _ := http.NewRequest(method, url, strings.NewReader(body))
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	r.Header.Set("Drystone-Timeout", "60s")
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	status, reply, _ = sendBy(&http.Client{Transport: transport, Timeout: proc.Timeout}, r)
	return status, reply
}

func readCertFile(t *testing.T, certs proc.Certs, name string) []byte {
	content, err := os.ReadFile(filepath.Join(certs.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// TestTLSRotation: the token, the CA and with it the nodes' certificates are replaced as
// docs/operate/tls.md describes, while clients open a connection for each request and never retry.
func TestTLSRotation(t *testing.T) {
	slow.Only(t)
	old, next := proc.NewCerts(t), proc.NewCerts(t)
	c := proc.StartSecure(t, steady(), old)
	replace := func(name string, parts ...[]byte) {
		err := os.WriteFile(filepath.Join(old.Dir, name), bytes.Join(parts, nil), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	await := func(what string, config *tls.Config, token string, status int) {
		for _, n := range c.Nodes {
			poll.Eventually(t, what, func() bool {
				got, _ := callOnce(config, token, http.MethodGet, n.URL()+"/v1/status", "")
				return got == status
			})
		}
	}
	both := &tls.Config{RootCAs: old.TLS.RootCAs.Clone()}
	both.RootCAs.AppendCertsFromPEM(readCertFile(t, next, "ca.pem"))
	var mu sync.RWMutex // held by a request with the token that it has read
	token, load := old.Token, newPushers(t)
	for _, n := range c.Nodes {
		url := n.URL() + "/v1/stacks/secure/push"
		load.add(func(value string) error {
			mu.RLock()
			defer mu.RUnlock()
			if status, reply := callOnce(both, token, http.MethodPost, url, value); status != 200 {
				return fmt.Errorf("%d %s", status, reply)
			}
			return nil
		})
	}
	load.goOn()

	newLine := []byte(auth.Grant{Name: "admin", Role: operation.Admin}.Line(next.Token))
	replace("tokens", readCertFile(t, old, "tokens"), newLine)
	await("the new token", both, next.Token, http.StatusOK)
	mu.Lock()
	token = next.Token
	mu.Unlock()
	replace("tokens", newLine)
	await("the end of the old token", both, old.Token, http.StatusUnauthorized)

	// A node shows that it trusts a CA by accepting a peer of that CA.
	awaitTrust := func(peer *tls.Config, trusted bool) {
		for _, n := range c.Nodes {
			poll.Eventually(t, "a change of ca.pem", func() bool { return answersHello(n, peer) == trusted })
		}
	}
	oldPeer, nextPeer := peerOf(t, old.Dir), peerOf(t, next.Dir)
	awaitTrust(nextPeer, false)
	replace("ca.pem", readCertFile(t, old, "ca.pem"), readCertFile(t, next, "ca.pem"))
	awaitTrust(nextPeer, true)
	replace("ca.key", readCertFile(t, next, "ca.key"))
	await("a certificate of the new CA", next.TLS, next.Token, http.StatusOK)
	replace("ca.pem", readCertFile(t, next, "ca.pem"))
	awaitTrust(oldPeer, false)
	load.check(secureClient(t, c.Node(1), next.TLS, next.Token))

	c.Node(1).Stop() // its peers connect again, under the new CA
	c.Node(1).Start()
	for _, n := range c.Nodes {
		n.Secure(next.TLS, next.Token)
		n.WaitStatus("health without warnings", func(s api.Status) bool {
			return s.Health == api.HealthOK && s.Warning == ""
		})
	}
}

// peerOf returns the TLS configuration of a node with the CA in dir. It trusts every server.
func peerOf(t *testing.T, dir string) *tls.Config {
	k, err := certs.Open(certs.Config{Files: certs.Files{Dir: dir}})
	if err != nil {
		t.Fatal(err)
	}
	config := k.PeerClient()
	config.VerifyConnection = nil
	return config
}

// answersHello reports whether a node sends a frame in response to a hello, which is sent with TLS
// unless config is nil.
func answersHello(n *proc.Node, config *tls.Config) bool {
	conn, err := net.Dial("tcp", n.Peer)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(proc.Timeout))
	if config != nil {
		conn = tls.Client(conn, config)
	}
	conn.Write(wire.AppendHelloFrame(nil, wire.Hello{
		Protocol: wire.Protocol, Features: wire.FeatureJoin,
	}))
	answer, _ := io.ReadAll(conn)
	return len(answer) > 0
}

// TestTLSMigration: a cluster of release 0.2 is upgraded and moved to TLS and tokens, node by node
// under load. No request fails, and no write is lost or doubled.
func TestTLSMigration(t *testing.T) {
	slow.Only(t)
	t.Run("upgrade first", func(t *testing.T) { migrate(t, true) })
	t.Run("with 0.2 as plain peers", func(t *testing.T) { migrate(t, false) })
}

func migrate(t *testing.T, upgradeFirst bool) {
	old, certs := proc.ReleasedAt(t, proc.Release02), proc.NewCerts(t)
	c := proc.Start(t, proc.Options{Binary: old.Binary, Flags: small})
	// Each client is given one node, and learns the addresses that the others advertise.
	oldClient := users{startUser(t, buildUser(t, old.Source), c.Node(1).HTTP, "0.2")}
	plain := newPushers(t)
	plainClient, err := client.New(client.Options{
		Endpoints: []string{c.Node(2).HTTP}, Timeout: proc.Timeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer plainClient.Close()
	plain.addClient(plainClient)
	plain.addCommand("--endpoints", c.Node(3).HTTP+","+c.Node(1).HTTP)
	restartAll := func(goOn func(), flags ...string) {
		for _, n := range c.Nodes {
			n.Stop()
			goOn() // the clients must reach the other two nodes, which must reach each other
			n.Upgrade(proc.Binary(t))
			n.Start(flags...)
			n.WaitReady()
		}
	}
	plainGoOn := func() { plain.goOn(); oldClient.goOn() }
	plainGoOn()
	if upgradeFirst {
		restartAll(plainGoOn)
	}
	restartAll(plainGoOn, "--certs", certs.Dir, "--allow-plain")
	if s := now(t, c.Node(1)); !strings.Contains(s.Warning, "--allow-plain") || !s.WarningAdvisory {
		t.Errorf("the warning is %q", s.Warning)
	}
	judgeUsers(t, c, oldClient)

	moved := secureClient(t, c.Node(1), certs.TLS, certs.Token)
	plain.check(moved)
	if _, err := moved.DeleteStack(t.Context(), "secure", client.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	secure := newPushers(t)
	secure.addClient(moved)
	secure.addCommand("--ca", certs.Dir, "--token", certs.Token,
		"--endpoints", c.Node(3).HTTP+","+c.Node(1).HTTP)
	for _, n := range c.Nodes {
		n.Secure(certs.TLS, certs.Token)
	}
	restartAll(secure.goOn, "--certs", certs.Dir)
	secure.check(moved)
	for _, n := range c.Nodes {
		if status, reply, _ := get("http://" + n.HTTP + "/v1/status"); status != 400 {
			t.Errorf("plain HTTP to node %d: %d %s", n.ID, status, reply)
		}
		if answersHello(n, nil) || answersHello(n, certs.TLS) || !answersHello(n, peerOf(t, certs.Dir)) {
			t.Errorf("node %d does not answer exactly the peers with a certificate", n.ID)
		}
	}
}

// TestTLSJoinAndForward: a node joins a secure cluster that asks for client certificates, and gets
// its snapshot. A request for faults reaches it through another node.
func TestTLSJoinAndForward(t *testing.T) {
	slow.Only(t)
	certs, clients := proc.NewCerts(t), proc.NewCerts(t)
	certs.TLS.GetClientCertificate = peerOf(t, clients.Dir).GetClientCertificate
	c := proc.StartSecure(t, proc.Options{Nodes: 1, Flags: append([]string{
		"--enable-faults", "--client-ca", filepath.Join(clients.Dir, "ca.pem"),
	}, small...)}, certs)
	first, load := c.Node(1), newPushers(t)
	load.addClient(secureClient(t, first, certs.TLS, certs.Token))
	first.WaitStatus("a compacted log", func(s api.Status) bool { return s.FirstIndex > 10 })
	load.stop()
	second := c.Join(first.Peer)
	second.Secure(certs.TLS, certs.Token)
	second.WaitReady()
	first.WaitStatus("the new node's address", func(s api.Status) bool {
		return len(s.Members) == 2 && s.Members[1].HTTP == second.URL()
	})
	poll.Eventually(t, "the faults of node 2", func() bool {
		_, reply := callOnce(certs.TLS, certs.Token, http.MethodGet, first.URL()+"/v1/faults", "")
		return strings.Contains(reply, `"silent":[]`)
	})
	asNode := peerOf(t, certs.Dir)
	asNode.NextProtos = []string{"drystone-node"}
	for path, want := range map[string]int{"/v1/status": 200, "/v1/stacks": 401, "/v1/faults": 401} {
		if status, reply := callOnce(asNode, "", http.MethodGet, first.URL()+path, ""); status != want {
			t.Errorf("%s for a node without a token: %d %s", path, status, reply)
		}
	}
	anonymous := &tls.Config{RootCAs: certs.TLS.RootCAs}
	if status, _ := callOnce(anonymous, certs.Token, "GET", first.URL()+"/livez", ""); status != 0 {
		t.Errorf("a client without a certificate gets %d", status)
	}
}
