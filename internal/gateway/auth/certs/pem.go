package certs

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"strings"

	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/pemfile"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway/auth"
)

// parseBlocks returns the PEM blocks of a file, which may be UTF-16, indented, or joined from
// files without a final newline. Like the other parsers here, it uses path only in errors.
func parseBlocks(path string, content []byte) (blocks []*pem.Block, err error) {
	if content, err = charset.ToUTF8(content); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	blocks, err = pemfile.Decode(content)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s %w", path, err)
	case len(bytes.TrimSpace(content)) == 0:
		return nil, fmt.Errorf("%s is empty", path)
	case len(blocks) == 0:
		return nil, fmt.Errorf("%s is not in PEM format: it has no -----BEGIN line", path)
	}
	return blocks, nil
}

// parseCertificates returns the certificates of a PEM file, of which there must be at least one.
func parseCertificates(path string, content []byte) (all []*x509.Certificate, err error) {
	blocks, err := parseBlocks(path, content)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d in %s is invalid: %s", len(all)+1, path,
				strings.TrimPrefix(err.Error(), "x509: "))
		}
		all = append(all, cert)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no certificate, only a PEM block of type %s", path,
			words.Quote(blocks[0].Type))
	}
	return all, nil
}

// parseKey returns the first private key of a PEM file, in PKCS #8, SEC 1 or PKCS #1.
func parseKey(path string, content []byte) (crypto.Signer, error) {
	blocks, err := parseBlocks(path, content)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED") {
			return nil, fmt.Errorf("the private key in %s is encrypted: remove its passphrase", path)
		}
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			key, err = x509.ParseECPrivateKey(block.Bytes)
		}
		if err != nil {
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		}
		if signer, ok := key.(crypto.Signer); ok && err == nil {
			return signer, nil
		}
		return nil, fmt.Errorf("the private key in %s is not a valid RSA, ECDSA or Ed25519 key", path)
	}
	return nil, fmt.Errorf("%s contains no private key", path)
}

// Pair names the PEM files of a certificate and its private key. They may be the same file.
type Pair struct{ Cert, Key string }

// parse returns the certificate that matches the key, followed by the file's other certificates. If
// several certificates match the key, as after a CA's validity was extended, the one that expires
// last is used.
func (p Pair) parse(certPEM, keyPEM []byte) (*tls.Certificate, error) {
	all, err := parseCertificates(p.Cert, certPEM)
	if err != nil {
		return nil, err
	}
	key, err := parseKey(p.Key, keyPEM)
	if err != nil {
		return nil, err
	}
	public := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	pair := &tls.Certificate{PrivateKey: key, Certificate: [][]byte{nil}}
	for _, cert := range all {
		switch {
		case !public.Equal(cert.PublicKey):
			pair.Certificate = append(pair.Certificate, cert.Raw)
		case pair.Leaf == nil || cert.NotAfter.After(pair.Leaf.NotAfter):
			pair.Leaf, pair.Certificate[0] = cert, cert.Raw
		}
	}
	if pair.Leaf == nil {
		return nil, fmt.Errorf("the key in %s does not match any certificate in %s", p.Key, p.Cert)
	}
	return pair, nil
}

// read reads one file of the pair. It refuses a key that all users may read.
func (p Pair) read(path string) ([]byte, error) {
	content, err := auth.ReadFile(path)
	if err != nil || path != p.Key {
		return content, err
	}
	if info, err := os.Stat(path); err == nil && info.Mode()&0o004 != 0 {
		return nil, fmt.Errorf("all users may read the key file %s (mode %04o): run `chmod o-rwx %s`",
			path, info.Mode().Perm(), words.ShellPath(path))
	}
	return content, nil
}

// authorities is the content of a CA file.
type authorities struct {
	path string
	list []*x509.Certificate
	pool *x509.CertPool
}

func parseAuthorities(path string, content []byte) (*authorities, error) {
	list, err := parseCertificates(path, content)
	pool := x509.NewCertPool()
	for _, cert := range list {
		pool.AddCert(cert)
	}
	return &authorities{path, list, pool}, err
}
