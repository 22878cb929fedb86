package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Trusting the peers' CA means trusting every CA below it. If the clients' CA is one of those, a
// client's certificate would also be accepted at the peer port. A node cannot simply refuse all
// certificates from the clients' CA, because other nodes may have theirs from it too. So it refuses
// only the certificates that no node could use (see refuseClient), and warns about the rest.
//
// The intermediate certificate that links the two CAs may be in none of the node's files, so the
// node also looks for it in the chains that callers present.

var errClientAsPeer = errors.New("tls: the certificate is a client's, not a node's: it comes " +
	"from a CA in --client-ca, and lacks the extended key usage serverAuth")

// hasKeyOf reports whether a certificate has the key of one of the CAs, under any issuer.
func (a *authorities) hasKeyOf(cert *x509.Certificate) bool {
	return slices.ContainsFunc(a.list, func(ca *x509.Certificate) bool {
		return bytes.Equal(ca.RawSubjectPublicKeyInfo, cert.RawSubjectPublicKeyInfo)
	})
}

// linksCAs reports whether certs contain a client CA that peers trust too, either directly or
// through a chain of other certificates in certs.
func (s *selection) linksCAs(certs []*x509.Certificate, now time.Time) bool {
	o := x509.VerifyOptions{
		Roots: s.peerCA.pool, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	return slices.ContainsFunc(certs, func(cert *x509.Certificate) bool {
		return s.clientCA.hasKeyOf(cert) &&
			(s.peerCA.hasKeyOf(cert) || verify(append([]*x509.Certificate{cert}, certs...), o) == nil)
	})
}

// checkSeparateCAs returns an error if a CA of the clients is trusted for peers too.
func (k *Keyring) checkSeparateCAs(s *selection, now time.Time) error {
	if s.clientCA == nil || s.peerCA == nil {
		return nil
	}
	known := slices.Clone(s.clientCA.list)
	for _, id := range []*identity{s.http, s.peer} {
		if id != nil {
			known = append(known, id.presented...)
		}
	}
	if seen := k.sharedChain.Load(); seen != nil {
		known = append(known, *seen...)
	}
	if !s.linksCAs(known, now) {
		return nil
	}
	return fmt.Errorf("a CA in --client-ca %s is also trusted for peers, or is below a CA that is, "+
		"so a client whose certificate allows serverAuth can act as a node: sign client certificates "+
		"with a separate CA", s.clientCA.path)
}

// noteSharedChain reports whether a caller's certificate leads through a client CA to a CA of the
// peers. It stores such a chain for checkSeparateCAs.
func (k *Keyring) noteSharedChain(presented []*x509.Certificate) bool {
	s := k.inForce.Load()
	if s.clientCA == nil || s.peerCA == nil {
		return false
	}
	chains, _ := verifiedChains(presented, x509.VerifyOptions{ // an error means no chains
		Roots: s.peerCA.pool, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	for _, c := range chains {
		if slices.ContainsFunc(c, s.clientCA.hasKeyOf) {
			k.sharedChain.Store(&c)
			return true
		}
	}
	return false
}

// refuseClient returns an error if a caller that connects as a node presents a client's
// certificate: one that comes from a client CA, and is not valid for a server.
func (k *Keyring) refuseClient(s tls.ConnectionState) error {
	if k.noteSharedChain(s.PeerCertificates) && k.verifyPeer(s) != nil {
		return errClientAsPeer
	}
	return nil
}
