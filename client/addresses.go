package client

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// If a DNS name has several addresses, a dialer uses the first address that accepts the connection.
// If the node there hangs or is cut off, every attempt would fail. So the pool has an endpoint for
// each address, with connections of its own. These endpoints share the URL, so TLS and the Host
// header still use the name.

// resolveInterval is the shortest time between two lookups of a name.
const resolveInterval = time.Second

// slowLookup is how long a call waits for a DNS lookup if it already has an address. If a lookup
// took longer than that, the client connects to the resolved address and not by name, so that each
// connection does not need another slow lookup.
const slowLookup = 250 * time.Millisecond

// lookupFor returns the function that resolves names for the caller's HTTP client. It returns nil
// if that client has a custom transport or dialer, which may accept names that are not in the DNS.
func lookupFor(given *http.Client) func(context.Context, string) ([]string, error) {
	if given != nil && given.Transport != nil {
		t, ok := given.Transport.(*http.Transport)
		if !ok || hasDialer(t) {
			return nil
		}
	}
	return net.DefaultResolver.LookupHost
}

// newEndpoint returns the endpoint for a URL whose host has not been resolved yet.
func newEndpoint(address string, given bool) *endpoint {
	e := &endpoint{url: address, given: given}
	u, err := url.Parse(address)
	// localhost needs no endpoint for each address: its addresses all lead to one machine, and an
	// address without a listener refuses a connection at once.
	if err == nil && net.ParseIP(u.Hostname()) == nil && u.Hostname() != "localhost" {
		e.name = u.Hostname()
	}
	return e
}

// resolve looks up the name of an endpoint, and gives the pool an endpoint for each address. It
// reports whether e itself was replaced. If the lookup fails, the endpoints stay as they are.
func (c *Client) resolve(ctx context.Context, e *endpoint, timeout time.Duration) (replaced bool) {
	if c.lookup == nil || e.name == "" {
		return false
	}
	p := &c.pool
	p.mu.Lock()
	due := time.Since(e.resolved) >= resolveInterval
	p.mu.Unlock()
	var addresses []string
	if due && !c.usesProxy(e.url) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		began := time.Now()
		addresses, _ = c.lookup(ctx, e.name) // dialing the name will report the error
		if len(addresses) == 1 && time.Since(began) < slowLookup {
			addresses = []string{""}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(addresses) > 0 {
		p.setAddresses(e.url, alternateFamilies(addresses), c.pinnedHTTP)
	}
	for _, sibling := range p.all {
		if due && sibling.url == e.url {
			sibling.resolved = time.Now()
		}
	}
	return !slices.Contains(p.all, e)
}

// setAddresses replaces the endpoints for url with one endpoint for each of the addresses, and
// keeps those that already exist. The address "" stands for an endpoint that connects by name. The
// caller holds p.mu.
func (p *pool) setAddresses(url string, addresses []string, pin func(string) *http.Client) {
	first := slices.IndexFunc(p.all, func(e *endpoint) bool { return e.url == url })
	if first < 0 { // the member at url has left the cluster
		return
	}
	old := p.all[first]
	var siblings []*endpoint
	for _, address := range addresses {
		isSame := func(e *endpoint) bool { return e.url == url && e.address == address }
		if i := slices.IndexFunc(p.all, isSame); i >= 0 {
			siblings = append(siblings, p.all[i])
			continue
		}
		e := &endpoint{
			url: url, given: old.given, name: old.name, address: address, wasNode: old.wasNode,
		}
		if address != "" {
			e.http = pin(address)
		}
		siblings = append(siblings, e)
	}
	p.remove(func(e *endpoint) bool { return e.url == url && !slices.Contains(siblings, e) })
	p.all = slices.DeleteFunc(p.all, func(e *endpoint) bool { return e.url == url })
	p.all = slices.Insert(p.all, first, siblings...)
	if p.current != nil && p.current.url == url && !slices.Contains(siblings, p.current) {
		p.current = siblings[0]
	}
}

// alternateFamilies returns each address once, with IPv4 and IPv6 taking turns as in RFC 8305. A
// family that the network drops then delays a call only once.
func alternateFamilies(addresses []string) (ordered []string) {
	var preferred, other []string
	for i, address := range addresses {
		switch {
		case slices.Contains(addresses[:i], address):
		case strings.Contains(address, ":") == strings.Contains(addresses[0], ":"):
			preferred = append(preferred, address)
		default:
			other = append(other, address)
		}
	}
	for i := range max(len(preferred), len(other)) {
		if i < len(preferred) {
			ordered = append(ordered, preferred[i])
		}
		if i < len(other) {
			ordered = append(ordered, other[i])
		}
	}
	return ordered
}

// usesProxy reports whether requests to a URL go to a proxy, which then resolves the name.
func (c *Client) usesProxy(url string) bool {
	t := c.baseTransport()
	r, err := http.NewRequest(http.MethodGet, url, nil)
	if t.Proxy == nil || err != nil {
		return false
	}
	proxy, err := t.Proxy(r)
	return proxy != nil || err != nil
}

// baseTransport returns the transport with the client's settings. c.lookup must not be nil.
func (c *Client) baseTransport() *http.Transport {
	if own, ok := c.http.Transport.(*transport); ok {
		return own.base
	}
	return c.http.Transport.(*http.Transport)
}

// pinnedHTTP returns a copy of the HTTP client that connects to one address, whatever the host.
func (c *Client) pinnedHTTP(address string) *http.Client {
	t := c.baseTransport().Clone()
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, host string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(host)
		return dial(ctx, network, net.JoinHostPort(address, port))
	}
	pinned := *c.http
	pinned.Transport = t
	if own, ok := c.http.Transport.(*transport); ok {
		pinned.Transport = newTransport(t, own.rootCAs)
	}
	return &pinned
}

// httpFor returns the HTTP client to use for endpoint e. If e is nil, it returns the default one.
func (c *Client) httpFor(e *endpoint) *http.Client {
	if e == nil || e.http == nil {
		return c.http
	}
	return e.http
}

// hasUntriedSibling reports whether e has never been tried, and its name has another address that
// has not failed.
func (p *pool) hasUntriedSibling(e *endpoint) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return e.member.IsZero() && e.backoff == 0 && slices.ContainsFunc(p.all, func(o *endpoint) bool {
		return o != e && o.url == e.url && o.backoff == 0
	})
}
