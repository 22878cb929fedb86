package web

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
)

// checkOrigin stops other websites from reaching the node through a user's browser. It refuses a
// request whose Host header does not name this node (DNS rebinding), and a write from another
// origin (CSRF), unless that is a member's page. Health checks pass with any Host, because load
// balancers choose their own.
func (x *Exchange) checkOrigin() bool {
	isProbe := x.path == "/livez" || x.path == "/readyz"
	if host := hostOf(x.r.Host); !isProbe && !x.api.isOwnHost(host, x.r) {
		return x.Failf(gateway.CodeForeignHost, "The request is addressed to the host %s, which is not "+
			"loopback, an address of this node, or a name in its --hostname.", words.Quote(host))
	}
	if origin := x.r.Header["Origin"]; len(origin) == 1 &&
		slices.Contains(x.api.memberOrigins(), origin[0]) {
		return x.allowOrigin(origin)
	}
	if x.api.origins.Check(x.r) == nil {
		return true
	}
	origin := "another origin"
	if o := x.r.Header.Get("Origin"); o != "" {
		origin = "the origin " + words.Quote(o)
	}
	return x.Failf(gateway.CodeCrossOrigin, "Cross-origin writes are not allowed: the browser "+
		"reports that this %s comes from a web page at %s.", x.r.Method, origin)
}

// allowOrigin lets the page of a member use this node, so that it can go on when its own node is
// down. It answers a browser's preflight request, which has no token, and then returns false.
func (x *Exchange) allowOrigin(origin []string) bool {
	h := x.w.Header()
	h["Access-Control-Allow-Origin"], h["Access-Control-Expose-Headers"] = origin, exposedHeaders
	if x.r.Method != http.MethodOptions || x.r.Header["Access-Control-Request-Method"] == nil {
		return true
	}
	h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, DELETE")
	h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, Drystone-Default-Limit, "+
		"Drystone-Timeout, Drystone-Worker, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID")
	h.Set("Access-Control-Max-Age", "600")
	x.SendStatus(http.StatusNoContent)
	return false
}

var exposedHeaders = []string{"Date, ETag, Idempotency-Replayed, Drystone-Index, " +
	"Drystone-Prefix, Drystone-Role, Drystone-Limited-Stacks, Drystone-Unique-Names, " +
	"Drystone-Bare-Request, Drystone-Expires-In-Ms, Drystone-Op"}

// advertisedOrigin matches an HTTP address that a member has advertised. Nothing else may get into
// a header.
var advertisedOrigin = regexp.MustCompile(
	`^(?:(https?)://)?([a-z0-9._-]+|\[[0-9a-f:.]+\])(:[0-9]+)?(?:/|$)`)

// memberOrigins returns the origins of the members' advertised HTTP addresses, as a browser writes
// them.
func (a *API) memberOrigins() (origins []string) {
	s, _ := a.gateway.LocalStatus()
	for _, m := range s.Members {
		if parts := advertisedOrigin.FindStringSubmatch(strings.ToLower(m.HTTP)); parts != nil {
			scheme := cmp.Or(parts[1], "http")
			defaultPort := map[string]string{"http": ":80", "https": ":443"}[scheme]
			origins = append(origins, scheme+"://"+parts[2]+strings.TrimSuffix(parts[3], defaultPort))
		}
	}
	return origins
}

// isOwnHost reports whether a request's host names this node. It accepts loopback, a host in
// Config.Hosts, the local IP address of the connection, and a missing Host header (HTTP/1.0).
func (a *API) isOwnHost(host string, r *http.Request) bool {
	if r.Host == "" || host == "localhost" || a.hosts[host] {
		return true
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	if ip = ip.Unmap(); ip.IsLoopback() || a.hosts[ip.String()] {
		return true
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && local.AddrPort().Addr().Unmap().WithZone("") == ip.WithZone("")
}

// hostOf returns a host in lower case, without its port, IPv6 brackets or final dot.
func hostOf(hostport string) string {
	host := hostport
	if i := strings.LastIndexByte(host, ':'); i >= 0 && strings.LastIndexByte(host, ']') < i &&
		(strings.IndexByte(host, ':') == i || strings.HasPrefix(host, "[")) {
		host = host[:i]
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

func hostSet(hosts []string) map[string]bool {
	set := map[string]bool{}
	for _, host := range HostNames(hosts) {
		set[host] = true
	}
	return set
}

// HostNames returns the hosts of addresses in the forms that flags allow: `name`, `name:port`,
// `http://name:port`. It leaves out empty and unspecified ones.
func HostNames(addresses []string) (hosts []string) {
	for _, h := range addresses {
		if _, rest, ok := strings.Cut(h, "://"); ok {
			h = rest
		}
		h, _, _ = strings.Cut(h, "/")
		host := hostOf(h)
		if ip, err := netip.ParseAddr(host); err == nil {
			if ip.IsUnspecified() {
				continue // for 0.0.0.0, isOwnHost accepts each connection's local address instead
			}
			host = ip.Unmap().String()
		}
		if host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
