package command

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/node/transport"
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
	fs.StringVar(&f.Dir, "certs", "", "directory from 'drystone cert init'; turns on TLS for all "+
		"ports, and the tokens in its file tokens")
	fs.Var(&t.hostnames, "hostname", "another name or IP address under which clients and proxies "+
		"call this node; repeatable")
	fs.BoolVar(&t.allowPlain, "allow-plain", false, "also serve clients and peers without TLS or a "+
		"token, while a running cluster moves to them")
	fs.StringVar(&f.HTTP.Cert, "tls-cert", "", "PEM certificate for the HTTP port, with its chain; "+
		"overrides --certs")
	fs.StringVar(&f.HTTP.Key, "tls-key", "", "PEM private key of --tls-cert")
	fs.StringVar(&f.ClientCA, "client-ca", "", "PEM file of CAs; clients must show a "+
		"certificate from one of them")
	fs.StringVar(&f.Peer.Cert, "peer-cert", "", "PEM certificate that this node shows to peers, with "+
		"its chain; overrides --certs")
	fs.StringVar(&f.Peer.Key, "peer-key", "", "PEM private key of --peer-cert")
	fs.StringVar(&f.PeerCA, "peer-ca", "", "PEM file of CAs that sign only nodes; overrides --certs")
	ZeroMeansDefault(fs, "certs", "tls-cert", "tls-key", "client-ca", "peer-cert", "peer-key",
		"peer-ca")
}

func (t *tlsFlags) tune(config *server.Config) {
	config.TLS, config.AllowPlain = t.files, t.allowPlain
	config.Hosts = append(config.Hosts, t.hostnames...)
}

// explain returns the message for a certificate file that keeps the node from starting.
func (t *tlsFlags) explain(err error) error {
	f := Errorf("%v", err)
	if dir := t.files.Dir; dir != "" {
		if _, err := os.Stat(filepath.Join(dir, certs.CAFile)); errors.Is(err, os.ErrNotExist) {
			f.WithNext("Copy the cluster's certificate directory to %s. For a new cluster, create it "+
				"once with `drystone cert init %s`.", dir, words.ShellPath(dir))
		}
	}
	return f
}

// scheme returns the scheme of the HTTP address that the node advertises.
func (t *tlsFlags) scheme() string {
	if t != nil && t.files.SecuresHTTP() && !t.allowPlain {
		return "https"
	}
	return "http"
}

// caFlag returns a flag with the CA file for a suggested command, or "" if a client needs none or
// the node does not know it.
func (p *servePlan) caFlag(flag string) string {
	if p == nil || p.tls.scheme() != "https" || p.tls.files.HTTP.Cert != "" {
		return ""
	}
	return " " + flag + " " + words.ShellPath(filepath.Join(p.tls.files.Dir, certs.CAFile))
}

// showCommand returns a curl command that reads one node's data, even if there is no leader.
func (p *servePlan) showCommand(address string) string {
	command := "  curl" + p.caFlag("--cacert")
	if p.tls.scheme() == "https" {
		command += ` -H "Authorization: Bearer $` + p.app.env("token") + `"`
	}
	return command + " '" + memberURL(address, p.tls.scheme()) + p.app.Shows + "?consistency=stale'"
}

// nodeCredentials returns the TLS settings with which a node that has stopped calls the peer ports
// and the HTTP ports of the others. They are empty if it has no usable peer certificate.
func (t *tlsFlags) nodeCredentials(id uint64) (*transport.Security, httpclient.Credentials) {
	if t != nil && t.files.SecuresPeers() {
		if k, err := certs.Open(certs.Config{Files: t.files, Node: id}); err == nil {
			return server.PeerSecurity(k, t.allowPlain), httpclient.Credentials{TLS: k.NodeClient()}
		}
	}
	return nil, httpclient.Credentials{}
}

// tokensFile returns the path of the node's tokens file, or "" if it has none.
func (f *serveFlags) tokensFile() string {
	if f.tokens == "" && f.tls.files.Dir != "" {
		return filepath.Join(f.tls.files.Dir, certs.TokensFile)
	}
	return f.tokens
}

func (f *serveFlags) hasTokens() bool { return f.tokensFile() != "" }

// isSecure reports whether both ports require TLS, and the HTTP port a token.
func (f *serveFlags) isSecure() bool {
	files := f.tls.files
	return files.SecuresHTTP() && files.SecuresPeers() && f.hasTokens() && !f.tls.allowPlain
}

// listenAddress is an address that a node listens on, or "", and the flag or option that sets it.
type listenAddress struct{ setting, address string }

// checkSecurity checks that the TLS flags are complete, and that a port which other machines can
// reach is secured.
func (f *serveFlags) checkSecurity(peer, http listenAddress) error {
	if err := f.checkTLSFlags(); err != nil {
		return err
	}
	if err := f.checkFaults(http.address); err != nil || f.insecureBind {
		return err
	}
	files := f.tls.files
	var peerLacks, httpLacks string
	if !files.SecuresPeers() {
		peerLacks = "TLS (--peer-cert, --peer-key and --peer-ca)"
	}
	switch {
	case !files.SecuresHTTP() && !f.hasTokens():
		httpLacks = "TLS (--tls-cert and --tls-key) and tokens (--tokens)"
	case !files.SecuresHTTP():
		httpLacks = "TLS (--tls-cert and --tls-key)"
	case !f.hasTokens():
		httpLacks = "tokens (--tokens)"
	}
	if err := f.checkExposure(peer, peerLacks); err != nil {
		return err
	}
	if err := f.checkExposure(http, httpLacks); err != nil {
		return err
	}
	if err := f.checkExposure(listenAddress{"--resp", f.resp.listen}, httpLacks); err != nil {
		return err
	}
	return f.checkExposure(listenAddress{"--sentinel", f.resp.sentinel}, httpLacks)
}

// checkExposure refuses an address off loopback if its port lacks some protection.
func (f *serveFlags) checkExposure(a listenAddress, lacks string) error {
	if a.address == "" || lacks == "" && !f.tls.allowPlain {
		return nil
	}
	err := checkLoopback(a.setting, a.address)
	exposed, ok := errors.AsType[*Failure](err)
	switch {
	case !ok || exposed.Status != ExitUsage:
		return err
	case lacks == "":
		exposed.Text += ", and --allow-plain lets anyone in"
		return exposed.WithNext("Add --insecure-bind for as long as the node runs with --allow-plain.")
	}
	exposed.Text += ", and needs " + lacks
	return exposed.WithNext("Run `drystone cert init certs` once, and add --certs certs, which " +
		"provides all that.\nOr use 127.0.0.1, or add --insecure-bind if you trust the network.")
}

func (f *serveFlags) checkTLSFlags() error {
	files := f.tls.files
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
			return Usagef("%s requires %s", rule.flag, rule.needs)
		}
	}
	if f.tls.allowPlain && !files.SecuresHTTP() && !files.SecuresPeers() && !f.hasTokens() {
		return Usagef("--allow-plain has no effect without --certs, other certificates or --tokens")
	}
	return nil
}

// checkFaults refuses fault injection at a node that anyone on another machine can call. http is ""
// if the node does not listen.
func (f *serveFlags) checkFaults(http string) error {
	if !f.enableFaults || http == "" || f.hasTokens() && !f.tls.allowPlain ||
		checkLoopback("--http", http) == nil {
		return nil
	}
	return Usagef("--enable-faults with --http %s: anyone who can reach that address "+
		"could inject faults", http).WithNext("Use 127.0.0.1, require tokens, or omit --enable-faults.")
}

// hostList is a flag for host names and IP addresses. It may be repeated, or separated by commas.
type hostList []string

var hostName = regexp.MustCompile(`^[\w-]{1,63}(\.[\w-]{1,63})*$`)

// Set adds hosts. It ignores a scheme and a port, which are no part of a certificate's names.
func (l *hostList) Set(text string) error {
	for _, given := range splitAddresses(text) {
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
