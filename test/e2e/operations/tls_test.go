package operations

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

func readCertFile(t *testing.T, certs proc.Certs, name string) []byte {
	content, err := os.ReadFile(filepath.Join(certs.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// TestTLSRotation: the token, the CA and with it the nodes' certificates are replaced as
// docs/operate/security.md describes, while clients open a connection for each request and never
// retry.
func TestTLSRotation(t *testing.T) {
	t.Parallel()
	old, next := proc.NewCerts(t), proc.NewCerts(t)
	c := proc.StartSecure(t, proc.Options{}, old)
	replace := func(name string, parts ...[]byte) {
		err := os.WriteFile(filepath.Join(old.Dir, name), bytes.Join(parts, nil), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	await := func(what string, config *tls.Config, token string, status int) {
		for _, n := range c.Nodes {
			poll.Eventually(t, what, func() bool {
				got, _ := e2e.CallOnce(config, token, http.MethodGet, n.URL()+"/v1/status", "")
				return got == status
			})
		}
	}
	both := &tls.Config{RootCAs: old.TLS.RootCAs.Clone()}
	both.RootCAs.AppendCertsFromPEM(readCertFile(t, next, "ca.pem"))
	var mu sync.RWMutex // held by a request with the token that it has read
	token, load := old.Token, e2e.NewPushers(t)
	for _, n := range c.Nodes {
		url := n.URL() + "/v1/stacks/secure/push"
		load.Add(func(value string) error {
			mu.RLock()
			defer mu.RUnlock()
			if status, reply := e2e.CallOnce(both, token, http.MethodPost, url, value); status != 200 {
				return fmt.Errorf("%d %s", status, reply)
			}
			return nil
		})
	}
	load.AwaitProgress()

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
			poll.Eventually(t, "a change of ca.pem", func() bool {
				return e2e.AnswersHello(n, peer) == trusted
			})
		}
	}
	oldPeer, nextPeer := e2e.PeerTLSConfig(t, old.Dir), e2e.PeerTLSConfig(t, next.Dir)
	awaitTrust(nextPeer, false)
	replace("ca.pem", readCertFile(t, old, "ca.pem"), readCertFile(t, next, "ca.pem"))
	awaitTrust(nextPeer, true)
	replace("ca.key", readCertFile(t, next, "ca.key"))
	await("a certificate of the new CA", next.TLS, next.Token, http.StatusOK)
	replace("ca.pem", readCertFile(t, next, "ca.pem"))
	awaitTrust(oldPeer, false)
	load.Check(e2e.SecureClient(t, c.Node(1), next.TLS, next.Token))

	c.Node(1).Stop() // its peers connect again, under the new CA
	c.Node(1).Start()
	for _, n := range c.Nodes {
		n.Secure(next.TLS, next.Token)
		n.WaitStatus("health without warnings", func(s api.Status) bool {
			return s.Health == api.HealthOK && s.Warning == ""
		})
	}
}

// TestTLSJoinAndForward: a node joins a secure cluster that asks for client certificates, and gets
// its snapshot. A request for faults reaches it through another node.
func TestTLSJoinAndForward(t *testing.T) {
	t.Parallel()
	certs, clients := proc.NewCerts(t), proc.NewCerts(t)
	certs.TLS.GetClientCertificate = e2e.PeerTLSConfig(t, clients.Dir).GetClientCertificate
	c := proc.StartSecure(t, proc.Options{Nodes: 1, Flags: append([]string{
		"--enable-faults", "--client-ca", filepath.Join(clients.Dir, "ca.pem"),
	}, e2e.ShortLogFlags...)}, certs)
	first, load := c.Node(1), e2e.NewPushers(t)
	load.AddClient(e2e.SecureClient(t, first, certs.TLS, certs.Token))
	first.WaitStatus("a compacted log", func(s api.Status) bool { return s.FirstIndex > 10 })
	load.Stop()
	second := c.Join(first.Peer)
	second.Secure(certs.TLS, certs.Token)
	second.WaitReady()
	first.WaitStatus("the new node's address", func(s api.Status) bool {
		return len(s.Members) == 2 && s.Members[1].HTTP == second.URL()
	})
	poll.Eventually(t, "the faults of node 2", func() bool {
		_, reply := e2e.CallOnce(certs.TLS, certs.Token, http.MethodGet, first.URL()+"/v1/faults", "")
		return strings.Contains(reply, `"silent":[]`)
	})
	asNode := e2e.PeerTLSConfig(t, certs.Dir)
	asNode.NextProtos = []string{"drystone-node"}
	for path, want := range map[string]int{"/v1/status": 200, "/v1/stacks": 401, "/v1/faults": 401} {
		if status, reply := e2e.CallOnce(asNode, "", http.MethodGet, first.URL()+path,
			""); status != want {
			t.Errorf("%s for a node without a token: %d %s", path, status, reply)
		}
	}
	anonymous := &tls.Config{RootCAs: certs.TLS.RootCAs}
	if status, _ := e2e.CallOnce(anonymous, certs.Token, "GET", first.URL()+"/livez",
		""); status != 0 {
		t.Errorf("a client without a certificate gets %d", status)
	}
}
