package client

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/pemfile"
)

// OptionsFromEnv returns the options that the drystone commands take from the environment. A
// variable that is not set, or is empty, leaves its option at the default. New itself reads none.
//
//   - DRYSTONE_ENDPOINTS has addresses, separated by commas or spaces.
//   - DRYSTONE_TOKEN has the token.
//   - DRYSTONE_CA names a PEM file of CAs, or a directory with ca.pem.
//   - DRYSTONE_CLIENT_CERT names a PEM file with a client certificate and its key.
//
// With either file, host:port means https. The files are read again for each connection, and their
// last valid content stays in force. An error names the variable that is invalid.
func OptionsFromEnv() (Options, error) {
	var o Options
	isSeparator := func(r rune) bool { return r == ',' || r <= ' ' || r == byteOrderMark }
	for _, e := range strings.FieldsFunc(os.Getenv("DRYSTONE_ENDPOINTS"), isSeparator) {
		if strings.HasPrefix(e, ":") { // only a port, as in a listen address
			e = "localhost" + e
		}
		if _, err := normalEndpoint(e); err != nil || !strings.ContainsAny(e, ":/") {
			return Options{}, fmt.Errorf("DRYSTONE_ENDPOINTS has the invalid address %q: use host:port, "+
				"or a URL such as https://host:port", e)
		}
		o.Endpoints = append(o.Endpoints, e)
	}
	o.Token = strings.TrimSpace(strings.Trim(os.Getenv("DRYSTONE_TOKEN"), string(byteOrderMark)))
	if strings.ContainsFunc(o.Token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return Options{}, errors.New("DRYSTONE_TOKEN must be printable ASCII without spaces")
	}
	if err := o.loadTLS(os.Getenv("DRYSTONE_CA"), os.Getenv("DRYSTONE_CLIENT_CERT")); err != nil {
		return Options{}, err
	}
	return o, nil
}

const byteOrderMark = '\ufeff'

func (o *Options) loadTLS(ca, cert string) (err error) {
	if ca != "" || cert != "" {
		o.TLS = &tls.Config{}
	}
	if info, err := os.Stat(ca); err == nil && info.IsDir() {
		ca = filepath.Join(ca, "ca.pem")
	}
	if ca != "" {
		if o.RootCAs, err = followPEM(ca, parseCAs); err != nil {
			return fmt.Errorf("DRYSTONE_CA must name the cluster's ca.pem, but cannot use %q: %w", ca, err)
		}
		o.TLS.RootCAs = o.RootCAs()
	}
	if cert != "" {
		pair, err := followPEM(cert, parseKeyPair)
		if err != nil {
			return fmt.Errorf("DRYSTONE_CLIENT_CERT must name one PEM file with a certificate and its "+
				"key, but cannot use %q: %w", cert, err)
		}
		o.TLS.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return pair(), nil
		}
	}
	return nil
}

func parseCAs(content []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(content) {
		return nil, errors.New("it has no certificate in PEM format")
	}
	return pool, nil
}

func parseKeyPair(content []byte) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(content, content)
	return &pair, err
}

// followPEM is pemfile.Follow for a parser of package crypto. Its error does not name the file.
func followPEM[T any](path string, parse func([]byte) (T, error)) (current func() T, err error) {
	current, err = pemfile.Follow(path, func(content []byte, _ bool) (value T, err error) {
		clean, err := cleanPEM(content)
		if err != nil {
			return value, err
		}
		return parse(clean)
	})
	if e, isUnreadable := errors.AsType[*fs.PathError](err); isUnreadable {
		return nil, e.Err
	}
	return current, err
}

// cleanPEM returns the blocks of a file in their standard form. The file may be in UTF-16: PEM is
// ASCII, so dropping all other bytes decodes it.
func cleanPEM(content []byte) (clean []byte, err error) {
	text := slices.DeleteFunc(slices.Clone(content), func(b byte) bool { return b == 0 || b > '~' })
	blocks, err := pemfile.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("it %w", err)
	}
	for _, block := range blocks {
		clean = append(clean, pem.EncodeToMemory(block)...)
	}
	return clean, nil
}
