package proc

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Certs is a directory that `drystone cert init` has written, with the token and the TLS
// configuration that a client needs.
type Certs struct {
	Dir   string
	Token string // has the role admin
	TLS   *tls.Config
}

// NewCerts runs `drystone cert init` in a temporary directory.
func NewCerts(tb testing.TB) Certs {
	tb.Helper()
	dir := filepath.Join(tb.TempDir(), "certs")
	token, err := exec.Command(Binary(tb), "cert", "init", dir).Output()
	if err != nil {
		tb.Fatalf("cert init: %v", err)
	}
	ca, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(ca) {
		tb.Fatalf("cert init has written no CA: %v", err)
	}
	return Certs{dir, strings.TrimSpace(string(token)), &tls.Config{RootCAs: roots}}
}

// Secure makes URL return an https address, and makes n's methods use TLS and the token in their
// requests. It does not change the node's flags: pass --certs to Start.
func (n *Node) Secure(config *tls.Config, token string) {
	n.secure = &http.Client{
		Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true},
	}
	n.token = token
}

// StartSecure is like Start for a cluster with --certs.
func StartSecure(tb testing.TB, o Options, certs Certs) *Cluster {
	tb.Helper()
	o.Flags = append([]string{"--certs", certs.Dir}, o.Flags...)
	c := New(tb, o)
	for _, n := range c.Nodes {
		n.Secure(certs.TLS, certs.Token)
		n.Start()
	}
	c.WaitReady()
	return c
}
