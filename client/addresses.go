package client

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/hostaddr"
)

// If a DNS name has several addresses, the pool has an endpoint for each, with connections of its
// own. These endpoints share the URL. Package hostaddr gives the reason.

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
	return &endpoint{url: address, given: given, name: hostaddr.Name(address)}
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
	if due {
		resolver := hostaddr.Resolver{
			LookupHost: c.lookup, Proxy: c.baseTransport().Proxy, Timeout: timeout,
		}
		began := time.Now()
		addresses = resolver.Addresses(ctx, e.url)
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
func (p *pool) setAddresses(
	url string, addresses []string, pin func(name, address string) *http.Client,
) {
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
			e.http = pin(e.name, address)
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

// baseTransport returns the transport with the client's settings. c.lookup must not be nil.
func (c *Client) baseTransport() *http.Transport {
	if own, ok := c.http.Transport.(*transport); ok {
		return own.base
	}
	return c.http.Transport.(*http.Transport)
}

// pinnedHTTP returns a copy of the HTTP client that connects to one address of a name.
func (c *Client) pinnedHTTP(name, address string) *http.Client {
	t := c.baseTransport().Clone()
	t.DialContext = hostaddr.Pin(t.DialContext, name, address)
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
