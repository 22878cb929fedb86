package deploy

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const publicName = "drystone.example.com"

// nginxMain is the part of nginx's configuration that a distribution supplies.
const nginxMain = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
    access_log off;
    client_body_temp_path tmp; proxy_temp_path tmp;
    fastcgi_temp_path tmp; scgi_temp_path tmp; uwsgi_temp_path tmp;
    include /etc/nginx/nginx.conf;
}`

func TestHAProxy(t *testing.T) {
	testProxy(t, "haproxy", "haproxy.cfg", func(m *machine) *exec.Cmd {
		return m.command("haproxy", "-db", "-f", "/etc/haproxy/haproxy.cfg")
	})
}

func TestNginx(t *testing.T) {
	testProxy(t, "nginx", "nginx.conf", func(m *machine) *exec.Cmd {
		writeFile(t, m.path("main.conf"), nginxMain, 0o644)
		return m.command("nginx", "-e", "stderr", "-p", m.home, "-c", "main.conf")
	})
}

// testProxy runs a cluster behind a proxy. The user's machine can resolve only the proxy's name.
func testProxy(t *testing.T, program, config string, command func(*machine) *exec.Cmd) {
	slow.Needs(t, program)
	t.Parallel()
	n, binary := newNetwork(t), proc.Binary(t)
	nodes, proxy, user := n.addNodes(), n.add("proxy"), n.add("user")
	proxy.introduce(nodes...)
	user.resolve(publicName, proxy.ip)
	token := proxy.initCerts(binary, "a:12380,b:12380,c:12380")
	var daemons []*daemon
	var direct []caller
	for _, m := range nodes {
		m.introduce(nodes...)
		// With the default timeout, a busy machine could change the leader under the requests below.
		daemons = append(daemons, m.serve(proxy, "--hostname", publicName, "--election", "2s",
			"--resp", "0.0.0.0:6379"))
		direct = append(direct,
			caller{proxy.client(proxy.path("certs/ca.pem")), "https://" + m.name + ":12380", token})
	}
	proxy.waitHealthy(binary)

	certificate, key := publicCertificate(t)
	writeFile(t, user.path("public.pem"), certificate, 0o644)
	user.env = append(user.env, "DRYSTONE_TOKEN="+token, "DRYSTONE_CA=public.pem",
		"DRYSTONE_ENDPOINTS=https://"+publicName)
	for name, text := range map[string]string{
		config: withRedis(readFile(t, root, "deploy", config)), "proxy.pem": certificate + key,
		"drystone-ca.pem": readFile(t, proxy.path("certs/ca.pem")),
	} {
		writeFile(t, proxy.path("etc/"+name), text, 0o600)
	}
	proxy.mount(proxy.path("etc"), "/etc/"+program, syscall.MS_BIND)
	proxy.start(command(proxy))
	front := caller{user.client(user.path("public.pem")), "https://" + publicName, token}
	front.waitOK(t, "/readyz")
	user.waitHealthy(binary)

	checkRequests(t, front)
	checkWatch(t, front)
	checkAbandonedPop(t, front, direct)

	daemons[0].signal(syscall.SIGKILL)
	for i := range 2 * len(nodes) {
		expect(t, "the size after a push without node 1",
			user.run(binary, "push", "--timeout=1m", "jobs", "x"), fmt.Sprint(i+1))
	}
	if program == "haproxy" {
		user.awaitRedis(publicName, "public.pem", token, "LLEN jobs", ":6")
	}
	eventually(t, "status --check reports the dead node", func() error {
		_, err := user.try(binary, "status", "--check")
		if err == nil || !strings.Contains(err.Error(), "degraded") {
			return fmt.Errorf("its error is %v", err)
		}
		return nil
	})
}

// publicCertificate returns a self-signed certificate for *.example.com and its key, as PEM.
func publicCertificate(t *testing.T) (certificate, key string) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	der, err := x509.MarshalPKCS8PrivateKey(s.TLS.Certificates[0].PrivateKey)
	must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// checkRequests checks that the proxy passes tokens, escaped names, large bodies and the page's
// writes, and adds no authority of its own.
func checkRequests(t *testing.T, front caller) {
	const path = "/v1/kv/a%2F%2Fb%20c"
	value := strings.Repeat("x", 1<<20)
	front.send(t, "PUT", path, value, "Origin", front.url)
	if got := front.send(t, "GET", path, ""); !strings.Contains(got, value) {
		t.Errorf("a value of 1 MiB came back as %d bytes", len(got))
	}
	if keys := front.send(t, "GET", "/v1/kv", ""); !strings.Contains(keys, `"a//b c"`) {
		t.Errorf("the key's name was changed: %.200s", keys)
	}
	front.token = ""
	if _, err := front.try(t.Context(), "GET", path, ""); err == nil ||
		!strings.Contains(err.Error(), "unauthenticated") {
		t.Errorf("a request without a token: %v", err)
	}
}

// checkWatch checks that each event arrives before the next one is caused.
func checkWatch(t *testing.T, front caller) {
	stream, err := front.open(t.Context(), "GET", "/v1/watch?prefix=watched", "")
	must(t, err)
	defer stream.Body.Close()
	lines := bufio.NewScanner(stream.Body)
	for _, value := range []string{"first", "second"} {
		front.send(t, "PUT", "/v1/kv/watched", value)
		for !strings.Contains(lines.Text(), value) {
			if !lines.Scan() {
				t.Fatalf("the watch ended before the event for %q: %v", value, lines.Err())
			}
		}
	}
}

// checkAbandonedPop checks that a waiting pop ends when its client leaves, and takes no item.
func checkAbandonedPop(t *testing.T, front caller, nodes []caller) {
	waitPending := func(want bool) {
		t.Helper()
		eventually(t, fmt.Sprint("the pop is pending: ", want), func() error {
			var outcomes string
			for _, node := range nodes {
				outcomes += node.send(t, "GET", "/v1/requests/abandoned", "")
			}
			if strings.Contains(outcomes, `"pending"`) != want {
				return fmt.Errorf("the nodes report %s", outcomes)
			}
			return nil
		})
	}
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	// Without a timeout, only leave ends the request.
	patient := *front.client
	patient.Timeout = 0
	go caller{&patient, front.url, front.token}.try(ctx, "POST", "/v1/stacks/queue/pop",
		`{"wait_ms":3600000}`, "Content-Type", "application/json", "Idempotency-Key", "abandoned")
	waitPending(true)
	leave()
	waitPending(false)
	front.send(t, "POST", "/v1/stacks/queue/push", "item")
	if got := front.send(t, "POST", "/v1/stacks/queue/pop", ""); !strings.Contains(got, `"item"`) {
		t.Errorf("the abandoned pop took the item: the next pop got %s", got)
	}
}
