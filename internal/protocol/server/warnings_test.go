package server

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs/certstest"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// watched is a node whose warnings a test reads. Its requests need no token.
type watched struct {
	warningtest.Node
	t       *testing.T
	handler http.Handler
}

func startWatched(t *testing.T, c Config) watched {
	log := &warningtest.Log{}
	c.Node.Logger = log.Logger()
	s := start(t, c)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.Handler().ServeHTTP(w, r.WithContext(web.InProcess(r.Context())))
	})
	return watched{warningtest.InProcess(handler, "", log), t, handler}
}

// send repeats a request until the node is ready for it, and returns the response's status.
func (n watched) send(method, path, key, body string) int {
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for end := time.Now().Add(patience); time.Now().Before(end); <-poll.C {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
		if key != "" {
			r.Header.Set("Idempotency-Key", key)
		}
		if n.handler.ServeHTTP(w, r); w.Code < 500 {
			return w.Code
		}
	}
	n.t.Fatalf("the node does not answer %s %s", method, path)
	return 0
}

func writeFile(t *testing.T, path, content string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func wantText(t *testing.T, message, part string) {
	t.Helper()
	if !strings.Contains(message, part) {
		t.Errorf("the warning %q lacks %q", message, part)
	}
}

func TestWarningsOfTheQuota(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := alone(t)
	c.Node.Settings = api.DefaultSettings()
	c.Node.Settings.MaxDataBytes, c.Node.MemoryBytes = 1<<30, 2<<30
	n := startWatched(t, c)
	wantText(t, warningtest.Expect(t, warning.QuotaAboveMemory, n.Node), "at most 512.0 MiB")
	n.send("PUT", "/v1/kv/k", "", strings.Repeat("x", 85_000))
	n.send("PUT", "/v1/settings", "", `{"max_data_bytes":100000}`)
	warningtest.ExpectGone(t, warning.QuotaAboveMemory, n.Node)
	wantText(t, warningtest.Expect(t, warning.DataNearQuota, n.Node), "85 % of max_data_bytes")
	n.send("DELETE", "/v1/kv/k", "", "")
	warningtest.ExpectGone(t, warning.DataNearQuota, n.Node)
}

func TestWarningOfRequestLimits(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := alone(t)
	c.Node.Settings = api.DefaultSettings()
	c.Node.Settings.MaxScriptBytes, c.Node.MemoryBytes = 256<<20, 2<<30
	n := startWatched(t, c)
	wantText(t, warningtest.Expect(t, warning.RequestAboveMemory, n.Node),
		"max-script-bytes` with at most 128.0 MiB")
	n.send("PUT", "/v1/settings", "", `{"max_script_bytes":134217728}`)
	warningtest.ExpectGone(t, warning.RequestAboveMemory, n.Node)
}

func TestWarningsOfTheDeduplicationTable(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := alone(t)
	c.Node.Settings, c.Node.UnsafeNoFsync = api.DefaultSettings(), true
	c.Node.Settings.MaxRequestsBytes = 100_000
	n, keys := startWatched(t, c), 0
	write := func() bool {
		keys++
		return n.send("POST", "/v1/stacks/s/push", fmt.Sprint(keys), "x") == http.StatusOK
	}
	for write() && !strings.Contains(n.Get("/v1/status"), "% full") {
	}
	warningtest.Expect(t, warning.DeduplicationFilling, n.Node)
	for write() {
	}
	warningtest.Expect(t, warning.DeduplicationFull, n.Node)
}

func TestWarningOfADamagedDirectory(t *testing.T) {
	t.Parallel()
	c := alone(t)
	c.Node.ScrubInterval = 100 * time.Millisecond // without SelfRepair, so the damage stays
	n := startWatched(t, c)
	n.send("PUT", "/v1/kv/k", "", "x")
	writeFile(t, filepath.Join(c.Node.Dir, "identity"), "noise")
	wantText(t, warningtest.Expect(t, warning.DirectoryDamaged, n.Node), "identity")
}

func TestWarningOfMissingFiles(t *testing.T) {
	t.Parallel()
	c := alone(t)
	c.Node.ScrubInterval = 100 * time.Millisecond // without SelfRepair, so the file stays away
	n := startWatched(t, c)
	n.send("PUT", "/v1/kv/k", "", "x")
	path, moved := filepath.Join(c.Node.Dir, "identity"), filepath.Join(t.TempDir(), "moved")
	if err := os.Rename(path, moved); err != nil {
		t.Fatal(err)
	}
	wantText(t, warningtest.Expect(t, warning.FilesMissing, n.Node), "back up before any restart")
	if err := os.Rename(moved, path); err != nil {
		t.Fatal(err)
	}
	warningtest.ExpectGone(t, warning.FilesMissing, n.Node)
}

func TestWarningOfAFailingBackup(t *testing.T) {
	t.Parallel()
	c := alone(t)
	c.Backup = backup.Options{Folder: t.TempDir(), Every: time.Hour, Keep: time.Hour}
	c.Backup.Folder = writeFile(t, filepath.Join(c.Backup.Folder, "a file"), "")
	wantText(t, warningtest.Expect(t, warning.BackupFailing, startWatched(t, c).Node), "a file")
}

func TestWarningsOfTheTokensFile(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := alone(t)
	c.Tokens, c.AllowPlain = writeFile(t, filepath.Join(t.TempDir(), "tokens"), ""), true
	n := startWatched(t, c).Node
	warningtest.Expect(t, warning.AllowPlain, n)
	warningtest.Expect(t, warning.NoTokens, n)
	writeFile(t, c.Tokens, "typo\n")
	wantText(t, warningtest.Expect(t, warning.TokensFileInvalid, n), "line 1")
	writeFile(t, c.Tokens, auth.Grant{Name: "a", Role: operation.Admin}.Line("secret"))
	warningtest.ExpectGone(t, warning.TokensFileInvalid, n)
	warningtest.ExpectGone(t, warning.NoTokens, n)
}

// peerFiles returns the files of a node that shows a chain to its peers, and trusts root.
func peerFiles(t *testing.T, root *certstest.Cert, chain ...*certstest.Cert) certs.Files {
	dir := t.TempDir()
	path := certstest.Write(t, filepath.Join(dir, "node.pem"), chain...)
	return certs.Files{
		Peer:   certs.Pair{Cert: path, Key: path},
		PeerCA: certstest.Write(t, filepath.Join(dir, "root.pem"), root),
	}
}

func TestWarningsOfCertificates(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c, root := alone(t), certstest.Root("root")
	c.TLS = peerFiles(t, root, root.Node(certstest.Days(-9, -1)))
	c.TLS.HTTP, c.TLS.ClientCA = c.TLS.Peer, c.TLS.PeerCA
	n, path := startWatched(t, c).Node, c.TLS.Peer.Cert
	warningtest.Expect(t, warning.SharedCA, n)
	wantText(t, warningtest.Expect(t, warning.CertificateUnusable, n), "node.pem expired at")

	ending := root.CA("ending", certstest.Days(-99, 1))
	certstest.Write(t, path, ending.Node(), ending)
	wantText(t, warningtest.Expect(t, warning.CertificateExpiring, n), "=ending")
	warningtest.ExpectGone(t, warning.CertificateUnusable, n)

	writeFile(t, path, "noise")
	wantText(t, warningtest.Expect(t, warning.CertificateFileInvalid, n), "not in PEM format")

	certstest.Write(t, path, root.Node(certstest.Usage(x509.ExtKeyUsageServerAuth)))
	wantText(t, warningtest.Expect(t, warning.CertificateNotReplaced, n), "clientAuth")

	certstest.Write(t, path, root.CA("next").Node(), ending)
	wantText(t, warningtest.Expect(t, warning.CertificateSuspect, n), "its issuer, CN=next")
}

// The files of one node agree with each other, but not with those of its peer.
func TestWarningOfANodeWithAnotherCA(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	old, next := certstest.Root("old"), certstest.Root("next")
	first, second := alone(t), alone(t)
	second.Node.ID, first.Node.Cluster[2] = 2, second.Node.Cluster[1]
	second.Node.Cluster = first.Node.Cluster
	first.TLS, second.TLS = peerFiles(t, old, old.Node()), peerFiles(t, old, old.Node())
	n := startWatched(t, first)
	start(t, second)
	n.send("PUT", "/v1/kv/k", "", "x")
	move := func(c Config) {
		certstest.Write(t, c.TLS.PeerCA, next)
		certstest.Write(t, c.TLS.Peer.Cert, next.Node())
	}
	move(first)
	wantText(t, warningtest.Expect(t, warning.PeerRefusesCertificate, n.Node), "node 2 has a TLS")
	move(second)
	warningtest.ExpectGone(t, warning.PeerRefusesCertificate, n.Node)
}

func TestWarningOfAWrongClock(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	first, second := alone(t), alone(t)
	second.Node.ID, first.Node.Cluster[2] = 2, second.Node.Cluster[1]
	second.Node.Cluster, second.Node.WallClockError = first.Node.Cluster, 24*time.Hour
	for _, n := range []watched{startWatched(t, first), startWatched(t, second)} {
		message := warningtest.Expect(t, warning.ClockSkew, n.Node)
		wantText(t, message, "of node 2 is 86")
		wantText(t, message, "ahead")
		if status := n.send("PUT", "/v1/kv/k", "", "x"); status >= 300 {
			t.Errorf("a write got status %d", status)
		}
	}
}
