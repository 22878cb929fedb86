package nodeconfig

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/drystone-store/drystone/internal/command/failure"
)

func (in *Input) hasTokens() bool { return in.tokensFile() != "" }

// isSecure reports whether both ports require TLS, and the HTTP port a token.
func (in *Input) isSecure() bool {
	files := in.tls.files
	return files.SecuresHTTP() && files.SecuresPeers() && in.hasTokens() && !in.tls.allowPlain
}

// listenAddress pairs an address on which a node listens with the name of the flag or option that
// sets it. address is "" if the node has no such TCP port.
type listenAddress struct{ setting, address string }

// checkSecurity checks that the TLS flags are complete, and that a port which other machines can
// reach is secured.
func (in *Input) checkSecurity(peer, http listenAddress) error {
	if err := in.checkTLSFlags(); err != nil {
		return err
	}
	if err := in.checkFaults(http); err != nil || in.insecureBind {
		return err
	}
	files := in.tls.files
	var peerLacks, httpLacks string
	if !files.SecuresPeers() {
		peerLacks = "TLS (--peer-cert, --peer-key and --peer-ca)"
	}
	switch {
	case !files.SecuresHTTP() && !in.hasTokens():
		httpLacks = "TLS (--tls-cert and --tls-key) and tokens (--tokens)"
	case !files.SecuresHTTP():
		httpLacks = "TLS (--tls-cert and --tls-key)"
	case !in.hasTokens():
		httpLacks = "tokens (--tokens)"
	}
	if err := in.checkExposure(peer, peerLacks); err != nil {
		return err
	}
	if err := in.checkExposure(http, httpLacks); err != nil {
		return err
	}
	if err := in.checkExposure(listenAddress{"--resp", in.resp.Listen}, httpLacks); err != nil {
		return err
	}
	return in.checkExposure(listenAddress{"--sentinel", in.resp.Sentinel}, httpLacks)
}

// checkExposure returns an error if other machines can reach the address a, and its port is not
// fully protected. lacks names the missing protection for the message, or is "" if none is missing.
// With --allow-plain, no port counts as protected.
func (in *Input) checkExposure(a listenAddress, lacks string) error {
	if a.address == "" || lacks == "" && !in.tls.allowPlain {
		return nil
	}
	err := checkLoopback(a.setting, a.address)
	exposed, ok := errors.AsType[*failure.Error](err)
	switch {
	case !ok || exposed.Status != failure.StatusUsage:
		return err
	case lacks == "":
		exposed.Text += ", and --allow-plain lets anyone in"
		return exposed.WithNext("Add --insecure-bind for as long as the node runs with --allow-plain.")
	}
	exposed.Text += ", and needs " + lacks
	return exposed.WithNext("Run `drystone cert init certs` once, and add --certs certs, which " +
		"provides all that.\nOr use 127.0.0.1, or add --insecure-bind if you trust the network.")
}

// checkFaults returns an error if fault injection is enabled, and other machines can reach the HTTP
// port without a token.
func (in *Input) checkFaults(http listenAddress) error {
	// Allow faults under `dev --insecure-bind`: dev has warned the user, and the dashboard needs fault
	// injection.
	if in.Dev != "" && in.insecureBind {
		return nil
	}
	if !in.enableFaults || http.address == "" || in.hasTokens() && !in.tls.allowPlain ||
		checkLoopback(http.setting, http.address) == nil {
		return nil
	}
	return failure.Usage("--enable-faults with %s %s: anyone who can reach that address "+
		"could inject faults", http.setting, http.address).
		WithNext("Use 127.0.0.1, require tokens, or omit --enable-faults.")
}

// checkLoopback refuses an address that other machines can reach.
func checkLoopback(flag, address string) error {
	host, _, _ := net.SplitHostPort(address)
	reach := failure.Error{Status: failure.StatusUsage}
	if host == "" {
		reach.Text = fmt.Sprintf("%s %s listens on every interface of this machine", flag, address)
		return &reach
	}
	ips := []net.IP{net.ParseIP(host)}
	if ips[0] == nil {
		var err error
		if ips, err = net.LookupIP(host); err != nil || len(ips) == 0 {
			return failure.New("%s %s: cannot resolve host %s", flag, address, host)
		}
	}
	if slices.ContainsFunc(ips, func(ip net.IP) bool { return !ip.IsLoopback() }) {
		reach.Text = fmt.Sprintf("%s %s can be reached from other machines", flag, address)
		return &reach
	}
	return nil
}
