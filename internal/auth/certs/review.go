package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/warning"
)

// Expiry returns when the certificates in use expire, under the keys "http", "peer" and "ca". For
// "ca" it is the CA of this node's peer certificate. Certificates that the node lacks are left out.
func (k *Keyring) Expiry() map[string]time.Time {
	expiry := map[string]time.Time{}
	if cert := k.httpCertificate(); cert != nil {
		expiry["http"] = cert.Leaf.NotAfter
	}
	if cert := k.peerCertificate(); cert != nil {
		expiry["peer"], expiry["ca"] = cert.Leaf.NotAfter, k.ownCA().NotAfter
	}
	return expiry
}

// ownCA returns the CA that has signed this node's peer certificate. If that is an intermediate CA
// or unknown, it returns the trusted CA that expires last.
func (k *Keyring) ownCA() *x509.Certificate {
	if k.peer == nil {
		return k.signed.Load().ca.Leaf
	}
	leaf, trusted := k.peer.Value().Leaf, k.peerCA.Value().list
	issuers := slices.DeleteFunc(slices.Clone(trusted), func(ca *x509.Certificate) bool {
		return leaf.CheckSignatureFrom(ca) != nil
	})
	if len(issuers) == 0 {
		issuers = trusted
	}
	return lastToExpire(issuers)
}

func lastToExpire(list []*x509.Certificate) *x509.Certificate {
	return slices.MaxFunc(list, func(a, b *x509.Certificate) int {
		return a.NotAfter.Compare(b.NotAfter)
	})
}

// review raises or clears the warnings about certificates that are valid files, but that clients
// or peers refuse now or will refuse soon.
func (k *Keyring) review(now time.Time) {
	c := &k.config
	if k.http != nil {
		k.warn(warning.CertificateExpiring, "http expiry",
			checkExpiry("certificate", c.HTTP.Cert, k.http.Value().Leaf, now))
	}
	if k.peer != nil {
		k.warn(warning.CertificateExpiring, "peer expiry",
			checkExpiry("certificate", c.Peer.Cert, k.peer.Value().Leaf, now))
	}
	if k.clientCA != nil {
		ca := lastToExpire(k.clientCA.Value().list)
		k.warn(warning.CertificateExpiring, "client CA expiry",
			checkExpiry("CA certificate", c.ClientCA, ca, now))
	}
	if k.peerCA != nil {
		k.warn(warning.CertificateExpiring, "CA expiry",
			checkExpiry("CA certificate", c.PeerCA, k.ownCA(), now))
		k.warn(warning.CertificateUnusable, "peer trust", k.checkOwnChain(now))
		k.warn(warning.SharedCA, "", k.checkSeparateCAs())
	}
}

// warn raises the warning about a subject, or clears it if problem is nil.
func (k *Keyring) warn(kind warning.Kind, subject string, problem error) {
	if problem == nil {
		k.config.Warnings.Clear(kind, subject)
	} else {
		k.config.Warnings.Set(kind, subject, problem.Error())
	}
}

// checkExpiry returns an error if a certificate is not valid, or is in the last tenth of its life.
func checkExpiry(kind, path string, cert *x509.Certificate, now time.Time) error {
	// In seconds, because a life until the year 9999 overflows a time.Duration.
	life, left := cert.NotAfter.Unix()-cert.NotBefore.Unix(), cert.NotAfter.Unix()-now.Unix()
	switch {
	case now.Before(cert.NotBefore):
		return fmt.Errorf("the %s in %s is not valid before %s: check this machine's clock", kind, path,
			formatTime(cert.NotBefore))
	case left < 0:
		return fmt.Errorf("the %s in %s expired at %s, so new connections fail: replace it", kind, path,
			formatTime(cert.NotAfter))
	case left <= life/10:
		return fmt.Errorf("the %s in %s expires at %s: replace it before then", kind, path,
			formatTime(cert.NotAfter))
	}
	return nil
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// checkOwnChain returns an error if a peer with this node's CA file would refuse this node.
func (k *Keyring) checkOwnChain(now time.Time) error {
	chain, err := x509.ParseCertificates(slices.Concat(k.peerCertificate().Certificate...))
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if err == nil {
			err = verify(chain, x509.VerifyOptions{
				Roots: k.peerCA.Value().pool, KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: now,
			})
		}
	}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case err == nil, isInvalid && invalid.Reason == x509.Expired: // checkExpiry reports that
		return nil
	case isInvalid && invalid.Reason == x509.IncompatibleUsage:
		return errors.New("this node's peer certificate needs the extended key usages serverAuth and " +
			"clientAuth, or peers refuse it")
	}
	return fmt.Errorf("this node's peer certificate is not valid under the CAs in %s, so peers with "+
		"that file refuse it: %s", k.config.PeerCA, strings.TrimPrefix(err.Error(), "x509: "))
}

// checkSeparateCAs returns an error if a CA is trusted for both clients and peers.
func (k *Keyring) checkSeparateCAs() error {
	if k.clientCA == nil {
		return nil
	}
	for _, ca := range k.clientCA.Value().list {
		if slices.ContainsFunc(k.peerCA.Value().list, ca.Equal) {
			return fmt.Errorf("a CA in --client-ca %s is also trusted for peers, so a client with a "+
				"certificate can act as a node: sign client certificates with another CA", k.config.ClientCA)
		}
	}
	return nil
}
