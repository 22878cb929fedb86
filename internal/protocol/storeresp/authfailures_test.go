package storeresp_test

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// secureNode is a node with TLS, and with the tokens "root", "reader" and "shop".
type secureNode struct {
	*cluster
	peer   string
	config *tls.Config
}

func startSecureNode(t *testing.T) (n secureNode) {
	dir := t.TempDir()
	ca, key, err := certs.NewCA(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	hash := func(token string) [sha256.Size]byte { return sha256.Sum256([]byte(token)) }
	for name, content := range map[string][]byte{
		certs.CAFile: ca, certs.CAKeyFile: key,
		certs.TokensFile: fmt.Appendf(nil, "root admin sha256:%x\nreader read sha256:%x\n"+
			"shop write sha256:%x shop/\n", hash("root"), hash("reader"), hash("shop")),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.cluster = startCluster(t, 1, func(c *server.Config) {
		c.TLS.Dir, c.Tokens, n.peer = dir, filepath.Join(dir, certs.TokensFile), c.Node.PeerListen
		c.Routes = func(a *web.API) {
			storehttp.Routes(a)
			a.Handle("GET /aborted", &operation.Description{Role: operation.Anyone}, func(x *web.Exchange) {
				x.Writer().Write(make([]byte, 64<<10))
				panic(http.ErrAbortHandler)
			})
		}
	})
	n.config, err = certs.ClientConfig(dir, "")
	n.must(err)
	n.config.ServerName = "localhost"
	return n
}

// socketEnd records whether the reader above it has reached the end of the TCP stream.
type socketEnd struct {
	net.Conn
	reached bool
}

func (s *socketEnd) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.reached = s.reached || err != nil
	return n, err
}

// exchange sends a request, with TLS unless config is nil, and reads to the end of the connection.
// alerted is true if TLS's closure alert marked that end.
func (n secureNode) exchange(address string, config *tls.Config, request string) (
	reply string, alerted bool,
) {
	tcp, err := net.Dial("tcp", address)
	n.must(err)
	defer tcp.Close()
	n.must(tcp.SetDeadline(time.Now().Add(timeout)))
	socket := &socketEnd{Conn: tcp}
	var stream net.Conn = socket
	if config != nil {
		stream = tls.Client(socket, config)
	}
	io.WriteString(stream, request) // a refused handshake fails the read too
	all, err := io.ReadAll(stream)
	return string(all), err == nil && !socket.reached
}

func (n secureNode) authFailures() map[string]int {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil)
	n.nodes[0].Handler().ServeHTTP(w, r.WithContext(web.InProcess(r.Context())))
	counts := map[string]int{}
	line := regexp.MustCompile(`auth_failures_total\{protocol="(\w+)",reason="(\w+)"\} (\d+)`)
	for _, m := range line.FindAllStringSubmatch(w.Body.String(), -1) {
		counts[m[1]+" "+m[2]], _ = strconv.Atoi(m[3])
	}
	return counts
}

func httpRequest(line, token string) string {
	return line + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: Bearer " +
		token + "\r\n\r\n"
}

func inline(commands string) string {
	return strings.ReplaceAll(commands+"; QUIT; ", "; ", "\r\n")
}

func TestEveryFailedLoginIsCountedOnce(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	n := startSecureNode(t)
	ports := map[string]string{"http": n.nodes[0].Address(), "redis": n.resp[0], "peer": n.peer}
	want := n.authFailures()
	try := func(series string, config *tls.Config, requests ...string) {
		t.Helper()
		protocol, reason, _ := strings.Cut(series, " ")
		for _, request := range requests {
			if n.exchange(ports[protocol], config, request); reason != "" {
				want[series]++
			}
			poll.Eventually(t, series, func() bool { return n.authFailures()[series] >= want[series] })
			if got := n.authFailures(); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("after %.80q the counts are %v, not %v", request, got, want)
			}
		}
	}
	try("http", n.config, httpRequest("GET /livez", "old"), httpRequest("GET /v1/kv/a", "root"))
	try("redis", n.config, inline("AUTH root; SET k 1; NOSUCH; LPOP k"))
	for _, line := range []string{
		"GET /v1/kv/a", "GET /v1/status", "GET /metrics", "GET /v1/events", "GET /v1/backup",
		"POST /v1/stacks/s/pop", "GET /nowhere", "PATCH /v1/status",
	} {
		try("http unauthenticated", n.config, httpRequest(line, "old"), httpRequest(line, ""))
	}
	try("http forbidden", n.config, httpRequest("DELETE /v1/kv/a", "reader"),
		httpRequest("GET /v1/events", "reader"), httpRequest("GET /v1/kv/a", "shop"))
	try("redis unauthenticated", n.config, inline("AUTH old"), inline("AUTH shop root"),
		inline("HELLO 3 AUTH default old"), inline("HELLO 3"), inline("GET k"), inline("PING"))
	try("redis forbidden", n.config, inline("AUTH reader; SET k 2"), inline("AUTH shop; GET k"),
		inline("AUTH reader; MULTI; DEL k; EXEC"), inline("AUTH reader; BLPOP q 1"),
		inline("AUTH shop; WATCH k"), inline("AUTH shop; ONCE a SET k 1"), inline("AUTH shop; FLUSHALL"))
	otherCA := &tls.Config{ServerName: "localhost"}
	for protocol := range ports {
		try(protocol+" handshake", otherCA, "x")
		try(protocol+" handshake", nil, httpRequest("GET /v1/status", "root"))
	}
	try("peer handshake", n.config, "x") // without a certificate
}

func TestTLSEndsWithAlert(t *testing.T) {
	n := startSecureNode(t)
	address := n.nodes[0].Address()
	for _, c := range []struct{ address, request, want string }{
		{n.resp[0], inline("AUTH root; SET k " + strings.Repeat("x", 10_000)), "+OK\r\n+OK\r\n+OK"},
		{n.resp[0], "*x\r\n", "-ERR"},
		{address, "GET /v1/backup HTTP/1.0\r\nAuthorization: Bearer root\r\n\r\n", "HTTP/1.0 200"},
		{address, httpRequest("GET /v1/kv/k", "root"), "HTTP/1.1 200"},
		{address, httpRequest("GET /v1/kv/k", "old"), "HTTP/1.1 401"},
		{address, "no request\r\n\r\n", "HTTP/1.1 400"},
	} {
		reply, alerted := n.exchange(c.address, n.config, c.request)
		if !strings.HasPrefix(reply, c.want) || !alerted {
			t.Errorf("%.40q: the reply is %.40q, and the alert was sent: %t", c.request, reply, alerted)
		}
	}
	reply, alerted := n.exchange(address, n.config, "GET /aborted HTTP/1.0\r\n\r\n")
	if !strings.HasPrefix(reply, "HTTP/1.0 200") || alerted {
		t.Errorf("an aborted response is %.40q, and the alert was sent: %t", reply, alerted)
	}
}
