package certs

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/gateway/auth/certs/certstest"
)

func TestClientFollowsItsFiles(t *testing.T) {
	caFile, certFile := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "client.pem")
	oldCA, newCA := certstest.Root("old"), certstest.Root("new")
	first, renewed := oldCA.Node(), newCA.Node()
	c := must(LoadClient(certstest.Write(t, caFile, oldCA), certstest.Write(t, certFile, first)))
	expect := func(when string, want *certstest.Cert) {
		t.Helper()
		if got := must(c.Config.GetClientCertificate(nil)); !got.Leaf.Equal(want.Certificate) {
			t.Errorf("%s, the client offers a certificate of %s", when, got.Leaf.Issuer)
		}
		if _, err := want.Verify(x509.VerifyOptions{Roots: c.RootCAs()}); err != nil {
			t.Errorf("%s: %v", when, err)
		}
	}
	expect("at first", first)

	os.WriteFile(caFile, []byte("-----BEGIN"), 0o600)
	os.Remove(certFile)
	expect("while the files are being replaced", first)

	certstest.Write(t, certFile, newCA.Node(certstest.Days(1, 30)))
	expect("while the new certificate is not valid yet", first)

	certstest.Write(t, caFile, newCA)
	certstest.Write(t, certFile, renewed)
	expect("after the renewal", renewed)
}
