package httpclient

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/base/hostaddr"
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
	if c.address != "" {
		return []Credentials{c}
	}
	resolver := hostaddr.Resolver{LookupHost: lookupHost, Timeout: lookupTimeout}
	if !c.NoProxy {
		resolver.Proxy = http.ProxyFromEnvironment
	}
	addresses := resolver.Addresses(ctx, url)
	if len(addresses) == 0 {
		return []Credentials{c}
	}
	var each []Credentials
	for _, address := range addresses {
		c.host = hostaddr.Name(url)
		c.address = address
		each = append(each, c)
	}
	return each
}
