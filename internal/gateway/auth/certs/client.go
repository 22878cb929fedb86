package certs

import (
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/drystone-store/drystone/internal/base/words"
)

// ClientConfig returns the TLS configuration of a client. ca is a CA file or a certificate
// directory; if it is empty, the system's CAs are used. cert is a file with a client certificate
// and its key, or empty.
func ClientConfig(ca, cert string) (*tls.Config, error) {
	config := &tls.Config{}
	if ca != "" {
		if info, err := os.Stat(ca); err == nil && info.IsDir() {
			ca = filepath.Join(ca, CAFile)
		}
		content, err := readOnce(ca)
		if err != nil {
			return nil, err
		}
		trusted, err := parseAuthorities(ca, content)
		if err != nil {
			return nil, err
		}
		config.RootCAs = trusted.pool
	}
	if cert != "" {
		content, err := readOnce(cert)
		if err != nil {
			return nil, err
		}
		pair, err := Pair{cert, cert}.parse(content, content)
		if err != nil {
			return nil, fmt.Errorf("%w: a client certificate and its key must be in one PEM file", err)
		}
		config.GetClientCertificate = offer(func() *tls.Certificate { return pair })
	}
	return config, nil
}

// offer returns a callback that sends a certificate even if the server names other CAs. The
// server's error then shows that the CA is wrong, and not that the certificate is missing.
func offer(
	cert func() *tls.Certificate,
) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert(), nil }
}

// readOnce reads a file that is never reloaded, and so may be a pipe.
func readOnce(path string) (content []byte, err error) {
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		content, err = io.ReadAll(io.LimitReader(f, 16<<20))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %s", path, words.File(err))
	}
	return content, nil
}
