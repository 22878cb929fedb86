package certs

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
)

// The configurations read the keyring at each handshake, so a reload affects only new connections.
// Session resumption is off, because a resumed session would skip the current certificates.

const (
	// protocolNode is the ALPN protocol with which a node calls another node's HTTP port. It is
	// HTTP/1.1, but both sides use their peer certificates. So a node need not trust the CA of the
	// other nodes' HTTP certificates, and needs no client certificate from their client CA.
	protocolNode = "drystone-node"
	protocolHTTP = "http/1.1"
)

// IsNode reports whether a connection that HTTPServer has accepted comes from another node.
func IsNode(s *tls.ConnectionState) bool { return s != nil && s.NegotiatedProtocol == protocolNode }

// PeerServer returns the configuration that accepts peers, or nil if the peer port has no TLS.
func (k *Keyring) PeerServer() *tls.Config {
	if !k.config.SecuresPeers() {
		return nil
	}
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return k.acceptPeer(), nil
	}}
}

func (k *Keyring) acceptPeer() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{*k.peerCertificate()},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: k.inForce.Load().peerCA.pool,
		VerifyConnection: k.refuseClient,
	}
}

// PeerClient returns the configuration that connects to peers, or nil if the peer port has no TLS.
func (k *Keyring) PeerClient() *tls.Config {
	if !k.config.SecuresPeers() {
		return nil
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, GetClientCertificate: offer(k.peerCertificate),
		InsecureSkipVerify: true, // verifyPeer checks the chain; a peer's name is not checked
		VerifyConnection:   k.verifyPeer,
	}
}

func (k *Keyring) verifyPeer(s tls.ConnectionState) error {
	return verify(s.PeerCertificates, x509.VerifyOptions{Roots: k.inForce.Load().peerCA.pool})
}

// verify checks a chain that starts with the leaf. It fails with the error type of crypto/tls.
func verify(chain []*x509.Certificate, o x509.VerifyOptions) error {
	if _, err := verifiedChains(chain, o); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

func verifiedChains(sent []*x509.Certificate, o x509.VerifyOptions) ([][]*x509.Certificate, error) {
	o.Intermediates = x509.NewCertPool()
	for _, cert := range sent[1:] {
		o.Intermediates.AddCert(cert)
	}
	return sent[0].Verify(o)
}

// HTTPServer returns the configuration of the HTTP port, or nil if that port has no TLS.
func (k *Keyring) HTTPServer() *tls.Config {
	if !k.config.SecuresHTTP() {
		return nil
	}
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if k.config.SecuresPeers() && slices.Contains(hello.SupportedProtos, protocolNode) {
			config := k.acceptPeer()
			config.NextProtos = []string{protocolNode}
			return config, nil
		}
		config := &tls.Config{
			MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true, NextProtos: []string{protocolHTTP},
			Certificates: []tls.Certificate{*k.httpCertificate()},
		}
		if clientCA := k.inForce.Load().clientCA; clientCA != nil {
			config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, clientCA.pool
			config.VerifyConnection = func(s tls.ConnectionState) error {
				k.noteSharedChain(s.PeerCertificates)
				return nil
			}
		}
		return config, nil
	}}
}

// NodeClient returns the configuration with which this node calls another node's HTTP port
// directly, or nil if it has no peer certificate.
func (k *Keyring) NodeClient() *tls.Config {
	config := k.PeerClient()
	if config != nil {
		config.NextProtos = []string{protocolNode, protocolHTTP}
	}
	return config
}

// HTTPClient is like NodeClient, but also accepts a server that has an ordinary certificate for
// host, such as a proxy at the address that a node advertises.
func (k *Keyring) HTTPClient(host string) *tls.Config {
	config := k.NodeClient()
	if config == nil {
		config = &tls.Config{InsecureSkipVerify: true, GetClientCertificate: offer(k.httpCertificate)}
	}
	config.ServerName, config.MinVersion = host, tls.VersionTLS12
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if s.NegotiatedProtocol == protocolNode {
			return k.verifyPeer(s)
		}
		return verify(s.PeerCertificates, x509.VerifyOptions{DNSName: host, Roots: k.httpRoots()})
	}
	return config
}

// httpRoots returns the CAs that HTTPClient trusts for an ordinary server certificate: the system's
// CAs, the peers' CAs, and the certificates in this node's HTTP certificate file.
func (k *Keyring) httpRoots() *x509.CertPool {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	var own []*x509.Certificate
	s := k.inForce.Load()
	if k.http != nil {
		own = append(own, s.http.presented...)
	}
	if s.peerCA != nil {
		own = append(own, s.peerCA.list...)
	}
	for _, cert := range own {
		roots.AddCert(cert)
	}
	return roots
}
