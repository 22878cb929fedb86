package httpclient

import (
	"context"
	"net"
	"net/http"
)

// lookupHost returns the addresses of a name. Tests replace it.
var lookupHost = net.DefaultResolver.LookupHost

// ForEachAddress returns a copy of c for each address of a URL's host, so that a node that hangs
// does not hide the others behind the same name. It returns only c if the host has one address or
// none, or is reached through a proxy. The lookup takes at most StatusTimeout.
func (c Credentials) ForEachAddress(ctx context.Context, url string) []Credentials {
	r, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil || c.address != "" || r.URL.Hostname() == "localhost" {
		return []Credentials{c}
	}
	if proxy, err := http.ProxyFromEnvironment(r); !c.NoProxy && (proxy != nil || err != nil) {
		return []Credentials{c}
	}
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	addresses, _ := lookupHost(ctx, r.URL.Hostname()) // a dial by the name reports the error
	if len(addresses) < 2 {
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

// dial connects to c.address in place of c.host. A redirect may lead to another host.
func (c Credentials) dial(ctx context.Context, network, target string) (net.Conn, error) {
	if host, port, _ := net.SplitHostPort(target); host == c.host {
		target = net.JoinHostPort(c.address, port)
	}
	return new(net.Dialer).DialContext(ctx, network, target)
}
