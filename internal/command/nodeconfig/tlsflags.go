package nodeconfig

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// tlsFlags are the flags of serve for TLS and host names.
type tlsFlags struct {
	files      certs.Files
	hostnames  hostList
	allowPlain bool
}

func (t *tlsFlags) register(fs *pflag.FlagSet) {
	f := &t.files
	fs.StringVar(&f.Dir, "certs", "",
		"directory from 'drystone cert init'; turns on TLS for all ports, and requires a "+
			"token from the file 'tokens' in that directory")
	fs.Var(&t.hostnames, "hostname", "another name or IP address under which clients and proxies "+
		"call this node; repeatable")
	fs.BoolVar(&t.allowPlain, "allow-plain", false,
		"also serve clients and peers that use no TLS or token; use this while you enable "+
			"TLS and tokens on a running cluster")
	fs.StringVar(&f.HTTP.Cert, "tls-cert", "", "PEM certificate for the HTTP port, with its chain; "+
		"overrides --certs")
	fs.StringVar(&f.HTTP.Key, "tls-key", "", "PEM private key of --tls-cert")
	fs.StringVar(&f.ClientCA, "client-ca", "", "PEM file of CAs; clients must show a "+
		"certificate from one of them")
	fs.StringVar(&f.Peer.Cert, "peer-cert", "", "PEM certificate that this node shows to peers, with "+
		"its chain; overrides --certs")
	fs.StringVar(&f.Peer.Key, "peer-key", "", "PEM private key of --peer-cert")
	fs.StringVar(&f.PeerCA, "peer-ca", "", "PEM file of CAs that sign only nodes; overrides --certs")
	paths := []string{"certs", "tls-cert", "tls-key", "client-ca", "peer-cert", "peer-key", "peer-ca"}
	ZeroMeansDefault(fs, paths...)
	RefuseEmpty(fs, paths...)
}

func (t *tlsFlags) tune(config *server.Config) {
	config.TLS, config.AllowPlain = t.files, t.allowPlain
	config.Hosts = append(config.Hosts, t.hostnames...)
}

// tokensFile returns the path of the node's tokens file, or "" if it has none.
func (in *Input) tokensFile() string {
	if in.tokens == "" && in.tls.files.Dir != "" {
		return filepath.Join(in.tls.files.Dir, certs.TokensFile)
	}
	return in.tokens
}

func (in *Input) checkTLSFlags() error {
	files := in.tls.files
	for _, rule := range []struct {
		flag, value string
		needs       string
		has         bool
	}{
		{"--tls-cert", files.HTTP.Cert, "--tls-key", files.HTTP.Key != ""},
		{"--tls-key", files.HTTP.Key, "--tls-cert", files.HTTP.Cert != ""},
		{"--client-ca", files.ClientCA, "--certs or --tls-cert", files.SecuresHTTP()},
		{"--peer-cert", files.Peer.Cert, "--peer-key", files.Peer.Key != ""},
		{"--peer-key", files.Peer.Key, "--peer-cert", files.Peer.Cert != ""},
		{"--peer-cert", files.Peer.Cert, "--peer-ca", files.PeerCA != "" || files.Dir != ""},
		{"--peer-ca", files.PeerCA, "--peer-cert and --peer-key", files.SecuresPeers()},
	} {
		if rule.value != "" && !rule.has {
			return failure.Usage("%s requires %s", rule.flag, rule.needs)
		}
	}
	if in.tls.allowPlain && !files.SecuresHTTP() && !files.SecuresPeers() && !in.hasTokens() {
		return failure.Usage("--allow-plain has no effect without --certs, other certificates or " +
			"--tokens")
	}
	return nil
}

// hostList is a flag for host names and IP addresses. It may be repeated, or separated by commas.
type hostList []string

var hostName = regexp.MustCompile(`^[\w-]{1,63}(\.[\w-]{1,63})*$`)

// Set adds the hosts in text to the list. It strips a scheme and a port, because the names in a
// certificate have neither.
func (l *hostList) Set(text string) error {
	for _, given := range SplitAddresses(text) {
		host, _ := bareAddress(given)
		if bare, _, err := net.SplitHostPort(host); err == nil {
			host = bare
		}
		host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
		_, notIP := netip.ParseAddr(host)
		if notIP != nil && (!hostName.MatchString(host) || len(host) > 253) {
			return fmt.Errorf("%q must be an IP address, or an ASCII host name without wildcards", given)
		}
		if !slices.Contains(*l, host) {
			*l = append(*l, host)
		}
	}
	return nil
}

func (l *hostList) String() string { return strings.Join(*l, ",") }
func (l *hostList) Type() string   { return "strings" }
