package languages

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

// startTLSOnlyPort returns the URL of a server that refuses requests like a node with TLS, and
// fails the test if one has a token. Its host 0.0.0.0 leads to this machine, but is not loopback.
func startTLSOnlyPort(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Errorf("%s has the token", r.URL)
		}
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"code":"tls_required","outcome":"not_applied"}`)
	}))
	t.Cleanup(s.Close)
	return strings.Replace(s.URL, "127.0.0.1", "0.0.0.0", 1)
}

// startKeyDropper returns the URL of a proxy that removes the idempotency key. Its host is that of
// startTLSOnlyPort, so a client with a token must first pass the check for plain HTTP.
func startKeyDropper(t *testing.T, node string) string {
	target, err := url.Parse(node)
	must(t, err)
	s := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Header.Del("Idempotency-Key")
	}})
	t.Cleanup(s.Close)
	return strings.Replace(s.URL, "127.0.0.1", "0.0.0.0", 1)
}

// guardedEndpoints returns endpoints at which a worker must exit, by the cause that it logs.
func guardedEndpoints(t *testing.T, node string) map[string]string {
	return map[string]string{
		"tls_required": startTLSOnlyPort(t), "a proxy has removed it": startKeyDropper(t, node),
	}
}

func TestPythonGuardsTokenAndKey(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	for _, program := range []string{"testdata/printer.py", exampleDir + "/plain_worker.py"} {
		for want, endpoint := range guardedEndpoints(t, q.node.URL()) {
			env := []string{"DRYSTONE_ENDPOINTS=" + endpoint, "DRYSTONE_TOKEN=secret", "no_proxy=*"}
			w := startPython(t, env, program, "jobs")
			w.wantExit(1)
			w.awaitLog(want)
		}
	}
}

func TestSidekiqGuardsTokenAndKey(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.env = append(a.env, "DRYSTONE_TOKEN=secret")
	for want, endpoint := range guardedEndpoints(t, a.cluster.Node(1).URL()) {
		a.setEndpoints(endpoint)
		a.startWorker("{}").awaitLog(want)
	}
}
