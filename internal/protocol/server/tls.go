package server

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/protocol/web"
)

// CertificateError means that a certificate, key or CA file cannot be used.
type CertificateError struct{ Cause error }

func (e *CertificateError) Error() string { return e.Cause.Error() }
func (e *CertificateError) Unwrap() error { return e.Cause }

// openKeyring loads the node's certificates, and sets the fields of c that depend on TLS: the
// advertised HTTP address, the host names and the security of peer connections.
func (s *Server) openKeyring(c *Config) (err error) {
	c.Node.AdvertiseHTTP = c.advertisedHTTP()
	if c.AllowPlain {
		s.warnings.Set(warning.AllowPlain, "", "--allow-plain: this node serves clients and peers "+
			"without TLS or a token. Restart it without that flag once all of them have moved")
	}
	if !c.TLS.SecuresHTTP() && !c.TLS.SecuresPeers() {
		return nil
	}
	hosts := c.ownHosts()
	c.Hosts = hosts // the Host header may have any name that the certificate has
	everywhere := c.listensEverywhere()
	s.keyring, err = certs.Open(certs.Config{
		Files: c.TLS, Node: c.Node.ID, Warnings: s.warnings, Log: s.log,
		Hosts: func() []string {
			if everywhere {
				return sortedSet(slices.Concat(hosts, interfaceAddresses()))
			}
			return hosts
		},
	})
	if err != nil {
		return &CertificateError{err}
	}
	c.Node.PeerSecurity = PeerSecurity(s.keyring, c.AllowPlain)
	return nil
}

// PeerSecurity returns the TLS settings of a node's peer connections, or nil if they have no TLS.
func PeerSecurity(k *certs.Keyring, allowPlain bool) *transport.Security {
	if k == nil || k.PeerServer() == nil {
		return nil
	}
	return &transport.Security{Server: k.PeerServer(), Client: k.PeerClient(), AllowPlain: allowPlain}
}

// requiresTLS reports whether the node listens for HTTP, and serves only TLS there.
func (c *Config) requiresTLS() bool {
	return c.TLS.SecuresHTTP() && !c.AllowPlain && c.Node.HTTPListen != ""
}

// advertisedHTTP returns the HTTP address that the node gives to clients and peers.
//
// The address has the scheme https only if the node requires TLS. For a host:port without a scheme,
// a client keeps the scheme that it already uses. So under AllowPlain, clients with and without TLS
// can reach every node.
func (c *Config) advertisedHTTP() string {
	address := cmp.Or(c.Node.AdvertiseHTTP, c.Node.HTTPListen)
	if isUnspecified(address) { // other machines cannot dial an address such as 0.0.0.0
		candidates := append(c.peerAddresses(), c.Hosts...)
		if c.TLS.SecuresHTTP() {
			candidates = append(candidates, machineName())
		}
		if hosts := web.HostNames(candidates); len(hosts) > 0 {
			_, port, _ := net.SplitHostPort(address)
			address = net.JoinHostPort(hosts[0], port)
		}
	}
	if c.requiresTLS() && !strings.Contains(address, "://") {
		address = "https://" + address
	}
	return address
}

// ownHosts returns the names and addresses that the configuration gives to this node, and loopback.
func (c *Config) ownHosts() []string {
	n := &c.Node
	all := slices.Concat([]string{
		"localhost", "127.0.0.1", "::1", c.HTTP, n.HTTPListen, n.AdvertiseHTTP, n.AdvertiseRESP,
		n.AdvertiseSentinel, addressOf(c.RESP), addressOf(c.Sentinel),
	}, c.peerAddresses(), c.candidateAddresses(), c.Hosts)
	if c.listensEverywhere() {
		all = append(all, machineName())
	}
	var hosts []string
	for _, host := range web.HostNames(all) {
		host, _, _ = strings.Cut(host, "%") // a certificate allows no IPv6 zone, and only ASCII
		if !strings.ContainsFunc(host, func(r rune) bool { return r > '~' }) {
			hosts = append(hosts, host)
		}
	}
	return sortedSet(hosts)
}

// peerAddresses returns this node's own peer addresses, the advertised one first.
func (c *Config) peerAddresses() []string {
	n := &c.Node
	return c.withHosts([]string{n.AdvertisePeer, n.Cluster[n.ID], n.PeerListen})
}

// candidateAddresses returns the addresses in --cluster, because the node may later find that any
// of them is its own. It returns nil if the node's peer address counts as stated
// (membership.AddressStated), as it does before the node is a member.
func (c *Config) candidateAddresses() []string {
	if c.Node.AddressSource == membership.AddressStated {
		return nil
	}
	return c.withHosts(slices.Clone(c.Node.Hints))
}

// withHosts removes the peer addresses that do not have the form host:port from all, and returns
// the rest. It checks them only if the program has set its own Node.Dial, with which a peer address
// may be any string.
func (c *Config) withHosts(all []string) []string {
	if c.Node.Dial == nil {
		return all
	}
	return slices.DeleteFunc(all, func(address string) bool {
		_, err := netip.ParseAddrPort(address)
		return err != nil && !nameAndPort.MatchString(address)
	})
}

var nameAndPort = regexp.MustCompile(`^[\w-]{1,63}(\.[\w-]{1,63})*:[0-9]+$`)

// addressOf returns the address of a listener, or "" for nil.
func addressOf(l net.Listener) string {
	if l == nil {
		return ""
	}
	return l.Addr().String()
}

// listensEverywhere reports whether a client port is open on all interfaces of this machine.
func (c *Config) listensEverywhere() bool {
	return isUnspecified(c.Node.HTTPListen) || isUnspecified(addressOf(c.RESP)) ||
		isUnspecified(addressOf(c.Sentinel))
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// isUnspecified reports whether a host:port stands for all interfaces of this machine.
func isUnspecified(address string) bool {
	listen, err := netip.ParseAddrPort(address)
	return err == nil && listen.Addr().IsUnspecified()
}

// machineName returns the machine's host name, or "" if it is unknown.
func machineName() string {
	name, _ := os.Hostname()
	return name
}

// interfaceAddresses returns this machine's IP addresses, except link-local ones, up to a number
// that keeps a certificate small. It returns none if a sandbox forbids listing them.
func interfaceAddresses() (all []string) {
	addresses, _ := net.InterfaceAddrs()
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok && !network.IP.IsLinkLocalUnicast() {
			all = append(all, network.IP.String())
		}
	}
	return all[:min(len(all), 256)]
}

// otherNodes returns the transport for requests to other nodes' HTTP ports, or nil to select the
// default transport.
func (s *Server) otherNodes() http.RoundTripper {
	if s.keyring == nil {
		return nil
	}
	return httpclient.DirectTLS(s.keyring.HTTPClient)
}

// listenHTTP wraps the listener of the HTTP port, and returns the scheme of its URL.
func (s *Server) listenHTTP(l net.Listener) (_ net.Listener, scheme string) {
	if s.keyring == nil || s.keyring.HTTPServer() == nil {
		return web.Listen(l, s.conns), "http"
	}
	return s.api.ListenTLS(l, s.conns, s.keyring.HTTPServer()), "https"
}

// CertificateExpiry returns when the node's certificates expire, under the keys "http", "peer" and
// "ca". Certificates that the node does not have are left out.
func (s *Server) CertificateExpiry() map[string]time.Time {
	if s.keyring == nil {
		return nil
	}
	return s.keyring.Expiry()
}

// clientCAExpiry returns the next expiry time among the CAs for client certificates, or zero if
// there are no such CAs.
func (s *Server) clientCAExpiry() time.Time {
	if s.keyring == nil {
		return time.Time{}
	}
	return s.keyring.ClientCAExpiry()
}

// PlainRequests returns the number of requests that were served only because Config.AllowPlain is
// set.
func (s *Server) PlainRequests() uint64 { return s.api.PlainRequests() + s.plainCommands.Load() }
