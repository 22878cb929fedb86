package httpclient

import (
	"context"
	"net"
	"net/http"
	"time"
)

// lookupHost returns the addresses of a name. Tests replace it.
var lookupHost = net.DefaultResolver.LookupHost

// lookupTimeout allows for two name servers that are down, at the usual 5 s each.
const lookupTimeout = 12 * time.Second

// ForEachAddress returns a copy of c for each IP address of a URL's host. Each copy connects to its
// own address, without another lookup. So if several nodes share a name, one that hangs does not
// hide the others. ForEachAddress returns only c if the host is an IP address or localhost, does
// not resolve, or is reached through a proxy.
func (c Credentials) ForEachAddress(ctx context.Context, url string) []Credentials {
	r, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil || c.address != "" || r.URL.Hostname() == "localhost" {
		return []Credentials{c}
	}
	if net.ParseIP(r.URL.Hostname()) != nil {
		return []Credentials{c}
	}
	if proxy, err := http.ProxyFromEnvironment(r); !c.NoProxy && (proxy != nil || err != nil) {
		return []Credentials{c}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	// The error is ignored: the caller then dials the host name itself, which reports the error.
	addresses, _ := lookupHost(ctx, r.URL.Hostname())
	if len(addresses) == 0 {
		return []Credentials{c}
	}
	var each []Credentials
	for _, address := range addresses {
		c.host = r.URL.Hostname()
		c.address = address
		each = append(each, c)
	}
	return each
}

// dial connects to target, but replaces the host c.host with c.address. It leaves other hosts
// unchanged, because a redirect may lead to one.
func (c Credentials) dial(ctx context.Context, network, target string) (net.Conn, error) {
	if host, port, _ := net.SplitHostPort(target); host == c.host {
		target = net.JoinHostPort(c.address, port)
	}
	return new(net.Dialer).DialContext(ctx, network, target)
}
