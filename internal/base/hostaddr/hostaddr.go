// Package hostaddr lets an HTTP client reach each IP address of a host name by itself.
//
// An ordinary dialer uses the first address that accepts the connection. If several nodes share a
// name, one that hangs or is cut off would then hide the others. So a client looks the name up, and
// pins a dialer to each address. Its URL keeps the name, for TLS and the Host header.
//
// A peer's name stands for one node, so package transport needs no pinning: it races the addresses,
// and takes the first connection.
package hostaddr

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"time"
)

// Name returns the host name of a URL, or "" if the URL is invalid or its host needs no lookup.
// That holds for an IP address, and for localhost: its addresses all lead to one machine, and an
// address without a listener refuses a connection at once.
func Name(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil || net.ParseIP(u.Hostname()) != nil || u.Hostname() == "localhost" {
		return ""
	}
	return u.Hostname()
}

// Resolver finds the IP addresses behind a URL.
type Resolver struct {
	LookupHost func(ctx context.Context, name string) ([]string, error)
	Proxy      func(*http.Request) (*url.URL, error) // as in http.Transport; may be nil
	Timeout    time.Duration                         // of one lookup
}

// Addresses returns the IP addresses of a URL's host. It returns none if the URL has no [Name], if
// its requests go to a proxy, which resolves the name itself, or if the lookup fails. The caller
// then dials the host as usual, which reports any error.
func (r Resolver) Addresses(ctx context.Context, rawURL string) []string {
	name := Name(rawURL)
	if name == "" || r.usesProxy(rawURL) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	addresses, _ := r.LookupHost(ctx, name)
	return addresses
}

func (r Resolver) usesProxy(rawURL string) bool {
	request, err := http.NewRequest(http.MethodGet, rawURL, nil)
	if r.Proxy == nil || err != nil {
		return false
	}
	proxy, err := r.Proxy(request)
	return proxy != nil || err != nil
}

// DialFunc is the type of http.Transport.DialContext.
type DialFunc = func(ctx context.Context, network, target string) (net.Conn, error)

// Pin returns a dialer that connects to address in place of the host name, without another lookup.
// It leaves other hosts unchanged, because a redirect may lead to one.
func Pin(dial DialFunc, name, address string) DialFunc {
	return func(ctx context.Context, network, target string) (net.Conn, error) {
		if host, port, _ := net.SplitHostPort(target); host == name {
			target = net.JoinHostPort(address, port)
		}
		return dial(ctx, network, target)
	}
}
