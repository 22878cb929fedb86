package client

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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

// maxPEMBytes bounds how much of a PEM file is read, because the path may name an endless device.
const maxPEMBytes = 16 << 20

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

// followPEM reads and parses the file at path. The returned function rereads the file on each call,
// and returns the last value that parsed successfully.
func followPEM[T any](path string, parse func([]byte) (T, error)) (current func() T, err error) {
	content, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	value, err := parse(content)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	return func() T {
		mu.Lock()
		defer mu.Unlock()
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			return value // a pipe can be read only once
		}
		latest, err := readPEM(path)
		if err != nil || bytes.Equal(latest, content) {
			return value
		}
		content = latest
		if parsed, err := parse(content); err == nil {
			value = parsed
		}
		return value
	}, nil
}

// readPEM reads a file that may be in UTF-16, be indented, or be joined from files without a last
// line break. PEM is ASCII, so dropping all other bytes decodes it.
func readPEM(path string) ([]byte, error) {
	file, err := os.Open(path)
	if e, failed := errors.AsType[*fs.PathError](err); failed {
		return nil, e.Err
	}
	defer file.Close()
	raw, err := io.ReadAll(io.LimitReader(file, maxPEMBytes+1))
	if len(raw) > maxPEMBytes {
		return nil, fmt.Errorf("it is larger than %d MiB", maxPEMBytes>>20)
	}
	raw = slices.DeleteFunc(raw, func(b byte) bool { return b == 0 || b > '~' })
	text := strings.NewReplacer("\r", "\n", "-----BEGIN", "\n-----BEGIN").Replace(string(raw))
	var clean []byte
	for line := range strings.Lines(text) {
		clean = append(clean, strings.TrimSpace(line)+"\n"...)
	}
	blocks := 0
	for block, rest := pem.Decode(clean); block != nil; block, rest = pem.Decode(rest) {
		blocks++
	}
	// The parsers would silently skip a damaged block.
	if blocks < bytes.Count(clean, []byte("-----BEGIN")) {
		return nil, errors.New("it has a PEM block that is damaged or cut short")
	}
	return clean, err
}
