package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone/internal/base/pemfile"
	"github.com/drystone-store/drystone/internal/base/words"
)

// Client is the TLS setup of a client. It picks up changes of the CA and certificate files.
type Client struct {
	// Config holds the CAs as they were first loaded, but presents the current client certificate.
	Config *tls.Config
	// RootCAs returns the current CAs. It is nil if the system's CAs are used.
	RootCAs func() *x509.CertPool
}

// LoadClient returns the TLS setup of a client. ca is a CA file or a certificate directory; if it
// is empty, the system's CAs are used. cert is a file with a client certificate and its key, or
// empty. The files are read again for each connection. If one cannot be used then, its last valid
// content stays in force.
func LoadClient(ca, cert string) (Client, error) {
	c := Client{Config: &tls.Config{}}
	if ca != "" {
		if info, err := os.Stat(ca); err == nil && info.IsDir() {
			ca = filepath.Join(ca, CAFile)
		}
		trusted, err := follow(ca, func(content []byte, _ bool) (*authorities, error) {
			return parseAuthorities(ca, content)
		})
		if err != nil {
			return c, err
		}
		c.RootCAs = func() *x509.CertPool { return trusted().pool }
		c.Config.RootCAs = c.RootCAs()
	}
	if cert != "" {
		pair, err := follow(cert, func(content []byte, isReload bool) (*tls.Certificate, error) {
			return parseClientPair(cert, content, isReload)
		})
		if err != nil {
			return c, err
		}
		c.Config.GetClientCertificate = offer(pair)
	}
	return c, nil
}

// ClientConfig is like LoadClient, but returns only Client.Config. It is for a client that need not
// pick up changes of the CA file.
func ClientConfig(ca, cert string) (*tls.Config, error) {
	c, err := LoadClient(ca, cert)
	return c.Config, err
}

// parseClientPair parses a client certificate and its key. On a reload, the certificate must be
// valid now. On the first load it is accepted whatever its dates, so that it is presented and the
// node's refusal names the cause.
func parseClientPair(path string, content []byte, isReload bool) (*tls.Certificate, error) {
	pair, err := Pair{path, path}.parse(content, content)
	if err != nil {
		return nil, fmt.Errorf("%w: a client certificate and its key must be in one PEM file", err)
	}
	if now := time.Now(); isReload && (now.Before(pair.Leaf.NotBefore) ||
		now.After(pair.Leaf.NotAfter)) {
		return nil, errors.New("the certificate is not valid now")
	}
	return pair, nil
}

// follow is pemfile.Follow, with an error for people if the file cannot be read.
func follow[T any](
	path string, parse func(content []byte, isReload bool) (T, error),
) (current func() T, err error) {
	current, err = pemfile.Follow(path, parse)
	if _, isUnreadable := errors.AsType[*fs.PathError](err); isUnreadable {
		return nil, fmt.Errorf("cannot read %s: %s", path, words.File(err))
	}
	return current, err
}

// offer returns a TLS callback that sends the client certificate even if its CA is not among those
// that the server asks for. The server then reports a wrong CA, instead of a missing certificate.
func offer(
	cert func() *tls.Certificate,
) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert(), nil }
}
