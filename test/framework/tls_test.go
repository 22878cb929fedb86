package framework

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// A service without a command line gets TLS, tokens and host names from Options.Flags.
func TestOptionsSecureAService(t *testing.T) {
	dir := t.TempDir()
	ca, key, err := certs.NewCA(time.Now())
	for name, content := range map[string]string{
		certs.CAFile: string(ca), certs.CAKeyFile: string(key),
		certs.TokensFile: auth.Grant{Name: "test", Role: operation.Admin}.Line("secret"),
	} {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	address := proc.Loopback(proc.FreePorts(t, 1)[0])
	n, err := newJobs().app.Start(drystone.Options{
		Dir: t.TempDir(), HTTP: address,
		Flags: []string{"--certs", dir, "--hostname", "a.example", "--hostname=B.example:443"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	config, err := certs.ClientConfig(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	config.ServerName = "b.example"
	c, err := client.New(client.Options{
		Endpoints: []string{address}, TLS: config, Token: "secret", Timeout: proc.Timeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Write(t.Context(), "add", "job", nil); err != nil {
		t.Error(err)
	}
	for url, want := range map[string]string{
		"http://a.example/v1/status": "unauthenticated", "http://c.example/v1/status": "--hostname",
		"http://c.example/livez": "ok",
	} {
		reply := httptest.NewRecorder()
		n.ServeHTTP(reply, httptest.NewRequest(http.MethodGet, url, nil))
		if !strings.Contains(reply.Body.String(), want) {
			t.Errorf("%s: %s", url, reply.Body)
		}
	}
}
