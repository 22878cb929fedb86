package certs

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// chain is a certificate followed by its issuers, as far as the node has them. It is valid only if
// all of its certificates are.
type chain []link

type link struct {
	*x509.Certificate
	name    string // describes the certificate and its file, for messages
	trusted bool   // it comes from a CA file
}

// identity is a certificate that the node presents, with its private key.
type identity struct {
	*tls.Certificate
	path      string              // the certificate's file; "" if the node has signed it
	presented []*x509.Certificate // the leaf, and the certificates that are sent with it
}

func newIdentity(cert *tls.Certificate, path string) *identity {
	// This cannot fail, because the certificates have been parsed before.
	presented, _ := x509.ParseCertificates(slices.Concat(cert.Certificate...))
	return &identity{cert, path, presented}
}

// chain returns the chain that a verifier would build for the certificate if it trusts the CAs in
// trusted, which may be nil. The certificate's file may hold certificates that are not part of that
// chain, such as an expired cross-certificate.
func (id *identity) chain(trusted *authorities, now time.Time) chain {
	leaf := link{Certificate: id.Leaf, name: "the certificate in " + id.path}
	if id.path == "" {
		leaf.name = "the certificate that this node has signed"
	}
	var issuers []link
	if trusted != nil {
		for _, ca := range trusted.list {
			issuers = append(issuers, link{ca, "the CA certificate in " + trusted.path, true})
		}
	}
	for _, ca := range id.presented[1:] {
		name := fmt.Sprintf("the CA %s in the chain of %s", ca.Subject, leaf.name)
		issuers = append(issuers, link{ca, name, false})
	}
	return chain{leaf}.extend(issuers, now)
}

// maxChainLength bounds the search for a certificate's issuers, because CAs may sign each other.
const maxChainLength = 6

// extend returns the best chain that continues c with some of the issuers.
func (c chain) extend(issuers []link, now time.Time) chain {
	last, best := c[len(c)-1], c
	if last.trusted || len(c) == maxChainLength {
		return c
	}
	for _, ca := range issuers {
		isUsed := slices.ContainsFunc(c, func(l link) bool { return l.Equal(ca.Certificate) })
		if isUsed || !hasIssued(ca.Certificate, last.Certificate) {
			continue
		}
		longer := append(slices.Clip(c), ca).extend(issuers, now)
		if len(best) == len(c) || longer.isBetter(best, now) {
			best = longer
		}
	}
	return best
}

func hasIssued(ca, cert *x509.Certificate) bool {
	return bytes.Equal(ca.RawSubject, cert.RawIssuer) && cert.CheckSignatureFrom(ca) == nil
}

// isBetter reports whether c is preferable to other. A chain that ends at a trusted CA is preferred
// first, then a chain that is valid now, and then the chain that expires later.
func (c chain) isBetter(other chain, now time.Time) bool {
	if trusted := c[len(c)-1].trusted; trusted != other[len(other)-1].trusted {
		return trusted
	}
	if valid := c.checkDates(now) == nil; valid != (other.checkDates(now) == nil) {
		return valid
	}
	return c.end().After(other.end())
}

// end returns the earliest expiry time of the chain's certificates.
func (c chain) end() time.Time {
	return slices.MinFunc(c, func(a, b link) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

// withoutRoot returns the chain without the trusted CA at its end, if it has one.
func (c chain) withoutRoot() chain {
	if c[len(c)-1].trusted {
		return c[:len(c)-1]
	}
	return c
}

// checkDates returns an error if a certificate of the chain is not valid now.
func (c chain) checkDates(now time.Time) error {
	for _, l := range c {
		switch {
		case now.Before(l.NotBefore):
			return fmt.Errorf("%s is not valid before %s by this machine's clock", l.name,
				formatTime(l.NotBefore))
		case now.After(l.NotAfter):
			return fmt.Errorf("%s expired at %s", l.name, formatTime(l.NotAfter))
		}
	}
	return nil
}

// checkExpiring returns an error if a certificate of the chain is in the last tenth of its life.
func (c chain) checkExpiring(now time.Time) error {
	for _, l := range c {
		if isExpiring(l.Certificate, now) {
			return fmt.Errorf("%s expires at %s: replace it before then", l.name, formatTime(l.NotAfter))
		}
	}
	return nil
}

func isExpiring(cert *x509.Certificate, now time.Time) bool {
	// Compute in seconds, because a validity until the year 9999 would overflow a time.Duration.
	life, left := cert.NotAfter.Unix()-cert.NotBefore.Unix(), cert.NotAfter.Unix()-now.Unix()
	return left >= 0 && left <= life/10
}

// checkUsage returns an error if a certificate of the chain is restricted to other usages.
func (c chain) checkUsage(usage x509.ExtKeyUsage, name string) error {
	for _, l := range c {
		restricted := len(l.ExtKeyUsage)+len(l.UnknownExtKeyUsage) > 0
		if restricted && !slices.Contains(l.ExtKeyUsage, usage) &&
			!slices.Contains(l.ExtKeyUsage, x509.ExtKeyUsageAny) {
			return fmt.Errorf("%s lacks the extended key usage %s", l.name, name)
		}
	}
	return nil
}

// checkPeer returns an error if a peer that trusts these CAs would refuse the certificate.
func (id *identity) checkPeer(trusted *authorities, now time.Time) error {
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		err := verify(id.presented, x509.VerifyOptions{
			Roots: trusted.pool, KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: now,
		})
		if err == nil {
			continue
		}
		c := id.chain(trusted, now)
		return cmp.Or(c.checkDates(now), c.checkUsage(x509.ExtKeyUsageServerAuth, "serverAuth"),
			c.checkUsage(x509.ExtKeyUsageClientAuth, "clientAuth"),
			fmt.Errorf("%s is not valid under the CAs in %s (%s)", c[0].name, trusted.path,
				strings.TrimPrefix(errors.Unwrap(err).Error(), "x509: ")))
	}
	return nil
}

// httpChain returns the chain of an HTTP certificate. The node does not have the CAs that its
// clients trust, so the chain ends at a CA in peerCAs (which may be nil), at a CA that the system
// trusts, or at the last issuer in the certificate's file.
func (id *identity) httpChain(peerCAs *authorities, now time.Time) chain {
	c := id.chain(peerCAs, now)
	for length := 2; length < len(c) && id.path != ""; length++ {
		if verify(c[:length].certificates(), x509.VerifyOptions{CurrentTime: now}) == nil {
			// The system already trusts this part of the chain. The rest only cross-signs a CA that the
			// system trusts, so leave it out.
			return c[:length]
		}
	}
	return c
}

func (c chain) certificates() (all []*x509.Certificate) {
	for _, l := range c {
		all = append(all, l.Certificate)
	}
	return all
}

// longestLived returns the CA that expires last, as a chain of length one. It prefers the CAs that
// are valid now, because the file may hold others too.
func (a *authorities) longestLived(now time.Time) (best chain) {
	for _, ca := range a.list {
		c := chain{{ca, "the CA certificate in " + a.path, true}}
		if best == nil || c.isBetter(best, now) {
			best = c
		}
	}
	return best
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
