// Package certstest creates certificates for tests, including faulty ones, like those from an
// operator's own PKI.
package certstest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"slices"
	"testing"
	"time"
)

// Cert is a certificate with its key.
type Cert struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// Option changes a certificate before it is signed. Without one, a certificate is valid from a day
// ago for a year.
type Option func(*x509.Certificate)

// Days makes a certificate valid from first days after now until last days after now. Either number
// may be negative.
func Days(first, last int) Option {
	return func(c *x509.Certificate) {
		c.NotBefore, c.NotAfter = time.Now().AddDate(0, 0, first), time.Now().AddDate(0, 0, last)
	}
}

// Usage restricts a certificate to one extended key usage.
func Usage(usage x509.ExtKeyUsage) Option {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} }
}

// Root returns a self-signed CA.
func Root(name string, options ...Option) *Cert { return (*Cert)(nil).CA(name, options...) }

// CA signs an intermediate CA.
func (ca *Cert) CA(name string, options ...Option) *Cert {
	return ca.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, KeyUsage: x509.KeyUsageCertSign,
	}, newKey(), options)
}

// Node signs a certificate for localhost that serves clients and peers.
func (ca *Cert) Node(options ...Option) *Cert {
	return ca.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: "node"}, DNSNames: []string{"localhost"},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, newKey(), options)
}

// Reissue returns a new CA certificate, signed by ca, with the name and key of the CA other.
func (ca *Cert) Reissue(other *Cert, options ...Option) *Cert {
	return ca.sign(&x509.Certificate{Subject: other.Subject, IsCA: true, KeyUsage: other.KeyUsage},
		other.key, options)
}

func (ca *Cert) sign(template *x509.Certificate, key *ecdsa.PrivateKey, options []Option) *Cert {
	template.BasicConstraintsValid = true
	for _, change := range append([]Option{Days(-1, 365)}, options...) {
		change(template)
	}
	if ca == nil {
		ca = &Cert{template, key}
	}
	der := must(x509.CreateCertificate(rand.Reader, template, ca.Certificate, key.Public(), ca.key))
	return &Cert{must(x509.ParseCertificate(der)), key}
}

// Write writes the certificates to a file, followed by the key of the first.
func Write(t testing.TB, path string, chain ...*Cert) string {
	t.Helper()
	var content []byte
	for _, c := range chain {
		content = append(content, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	key := &pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(chain[0].key))}
	if err := os.WriteFile(path, slices.Concat(content, pem.EncodeToMemory(key)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func newKey() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
