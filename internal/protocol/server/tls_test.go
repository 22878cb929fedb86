package server

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node"
)

func TestAdvertisedHTTP(t *testing.T) {
	files := certs.Files{Dir: "certs"}
	everywhere := node.Config{
		ID: 1, HTTPListen: "[::]:80", PeerListen: "0.0.0.0:79", Cluster: map[uint64]string{1: "A:79"},
	}
	for want, c := range map[string]Config{
		"127.0.0.1:80": {Node: node.Config{HTTPListen: "127.0.0.1:80"}},
		"https://a:80": {Node: everywhere, TLS: files},
		"a:80":         {Node: everywhere, TLS: files, AllowPlain: true},
		"https://b:80": {Node: node.Config{HTTPListen: "[::]:80"}, TLS: files, Hosts: []string{"b"}},
		"mounted:8":    {Node: node.Config{AdvertiseHTTP: "mounted:8"}, TLS: files},
	} {
		if got := c.advertisedHTTP(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	c := Config{Node: everywhere, Hosts: []string{"lb.example", "fe80::1%eth0", "bücher"}}
	for _, want := range []string{"localhost", "127.0.0.1", "::1", "a", "lb.example", "fe80::1"} {
		if hosts := c.ownHosts(); !slices.Contains(hosts, want) || slices.Contains(hosts, "bücher") {
			t.Errorf("the certificate names %q; want %s, and only ASCII", hosts, want)
		}
	}
}

// addressOnly is a listener of which only the address is used.
type addressOnly struct {
	net.Listener
	ip string
}

func (l addressOnly) Addr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(l.ip), Port: 6379} }

func TestCertificateNamesTheRedisPort(t *testing.T) {
	c := Config{Node: node.Config{HTTPListen: "127.0.0.1:80"}, RESP: addressOnly{ip: "192.0.2.1"}}
	if hosts := c.ownHosts(); !slices.Contains(hosts, "192.0.2.1") || c.listensEverywhere() {
		t.Errorf("with one address, the certificate names %q", hosts)
	}
	for _, ip := range []string{"0.0.0.0", "::"} {
		c.RESP = addressOnly{ip: ip}
		if !c.listensEverywhere() || !slices.Contains(c.ownHosts(), strings.ToLower(machineName())) {
			t.Errorf("with %s, the certificate names %q", ip, c.ownHosts())
		}
	}
}
