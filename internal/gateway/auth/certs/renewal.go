package certs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
)

// A node cannot see which CAs its clients trust, or which host names they connect to. So when its
// HTTP certificate changes, it keeps the former certificate only if no client could use the new
// one. Otherwise it uses the new certificate, and warns if that differs suspiciously from the
// baseline: the last certificate that gave no reason for a warning.

// reviewHTTP returns the HTTP certificate to put in force, and updates the warnings about it.
// former is the certificate now in force. next.http is the newly loaded certificate, and
// next.peerCA holds the peers' CAs that will be in force. peersRefuse is true if the node keeps its
// former peer certificate because peers would refuse the new one.
func (k *Keyring) reviewHTTP(former *identity, next *selection, peersRefuse bool, now time.Time) (
	chosen *identity,
) {
	check := func(id *identity) error {
		return id.httpChain(next.peerCA, now).upTo(k.baseline, now).checkHTTP(now)
	}
	chosen = next.http
	problem := check(chosen)
	canKeep := former != chosen && check(former) == nil
	if problem == nil && canKeep && k.http != nil {
		problem = former.checkAnyName(chosen, k.hosts())
	}
	// Without certificate files, both ports use the certificate that the node signs. If peers refuse
	// the new one, the HTTP port keeps the former one too.
	sharesRefusal := k.http == nil && k.peer == nil && peersRefuse
	switch {
	case canKeep && (problem != nil || sharesRefusal):
		chosen = former
	case canKeep && k.http != nil && chosen.lacksIssuerOf(former):
		chosen = chosen.withChainOf(former)
		problem = fmt.Errorf("the certificate in %s is no longer followed by its intermediate CA, so "+
			"clients that trust only the root would refuse it. The node sends the former chain with "+
			"it, but cannot do so after a restart: add the chain to the file first", chosen.path)
	}
	// The node presents the new certificate with the former chain. k.report's advice does not fit that
	// case, so set the warnings directly.
	if chosen != next.http && chosen != former {
		k.warn(warning.CertificateNotReplaced, "http", problem)
		k.warn(warning.CertificateUnusable, "http", nil)
	} else {
		k.report("http", problem, problem != nil && canKeep)
	}
	k.warn(warning.CertificateExpiring, "http", chosen.httpChain(next.peerCA, now).checkExpiring(now))

	var suspicion error
	if k.http != nil && chosen != k.baseline && check(chosen) == nil {
		suspicion = cmp.Or(chosen.checkNames(k.baseline, k.hosts()),
			chosen.checkIssuers(k.baseline, next.peerCA, now))
		if suspicion == nil {
			k.baseline = chosen
		}
	}
	if suspicion != nil {
		// A restart loads the file as it is, and forgets the baseline that excuses a part of its chain.
		// So advise a restart only if the node would then find no fault with the file.
		advice := "fix the file, so that it has a valid certificate and only its valid chain"
		if chosen == next.http && chosen.checkIssuers(nil, next.peerCA, now) == nil {
			advice = "fix the file, or restart the node if the change is intended"
		}
		suspicion = fmt.Errorf("%w. The certificate is in force, and clients may refuse it: %s",
			suspicion, advice)
	}
	k.warn(warning.CertificateSuspect, "http", suspicion)
	return chosen
}

// checkHTTP returns an error if a client that verifies every certificate of the chain would refuse
// it, because of a certificate's dates or extended key usage.
func (c chain) checkHTTP(now time.Time) error {
	return cmp.Or(c.checkDates(now), c.checkUsage(x509.ExtKeyUsageServerAuth, "serverAuth"))
}

// upTo returns the part of the chain that existing clients need. They accept the certificate
// baseline, so they already trust the CA at which its chain ends. If c adds a certificate for that
// same CA, such as a cross-certificate, upTo cuts c off before it. If baseline is nil, upTo returns
// the whole chain.
func (c chain) upTo(baseline *identity, now time.Time) chain {
	if baseline == nil {
		return c
	}
	top := baseline.top(now)
	for i := 1; i < len(c); i++ {
		isNew := !c[i].trusted && !slices.ContainsFunc(baseline.presented, c[i].Equal)
		if isNew && haveSameIssuer(c[i-1].Certificate, top) {
			return c[:i]
		}
	}
	return c
}

// top follows the issuers of the certificate as far as its own file has them, and returns the last
// certificate that it reaches. Clients must already have the issuer of that last certificate.
func (id *identity) top(now time.Time) *x509.Certificate {
	c := id.chain(nil, now)
	return c[len(c)-1].Certificate
}

func isRoot(ca *x509.Certificate) bool { return hasIssued(ca, ca) }

// haveSameIssuer reports whether a and b have the same issuer name and, if both have an authority
// key ID, the same ID.
func haveSameIssuer(a, b *x509.Certificate) bool {
	lacksID := len(a.AuthorityKeyId) == 0 || len(b.AuthorityKeyId) == 0
	return bytes.Equal(a.RawIssuer, b.RawIssuer) &&
		(lacksID || bytes.Equal(a.AuthorityKeyId, b.AuthorityKeyId))
}

// checkAnyName returns an error if the new certificate, next, is valid for none of the node's host
// names, although id is valid for at least one. The node answers only to the names in hosts, so no
// client could use next.
func (id *identity) checkAnyName(next *identity, hosts []string) error {
	if slices.ContainsFunc(hosts, id.hasName) && !slices.ContainsFunc(hosts, next.hasName) {
		return fmt.Errorf("the certificate in %s has none of this node's names (%s), to which "+
			"--hostname adds", next.path, strings.Join(hosts, ", "))
	}
	return nil
}

func (id *identity) hasName(host string) bool { return id.Leaf.VerifyHostname(host) == nil }

// checkNames returns an error if id is not valid for one of the node's host names for which the
// earlier certificate, baseline, is valid.
func (id *identity) checkNames(baseline *identity, hosts []string) error {
	var lost []string
	for _, host := range hosts {
		if baseline != nil && baseline.hasName(host) && !id.hasName(host) {
			lost = append(lost, host)
		}
	}
	if lost == nil {
		return nil
	}
	return fmt.Errorf("the certificate in %s is no longer valid for %s", id.path,
		strings.Join(lost, ", "))
}

// lacksIssuerOf reports whether the intermediate CA that signed id is missing from the file of id,
// but is present in the file of former.
func (id *identity) lacksIssuerOf(former *identity) bool {
	return len(id.ancestry()) == 1 &&
		slices.ContainsFunc(former.presented[1:], func(ca *x509.Certificate) bool {
			return hasIssued(ca, id.Leaf) && !isRoot(ca)
		})
}

// withChainOf returns a copy of id that presents the CA certificates of former in place of its own.
func (id *identity) withChainOf(former *identity) *identity {
	cert := *id.Certificate
	cert.Certificate = slices.Concat([][]byte{id.Leaf.Raw}, former.Certificate.Certificate[1:])
	return newIdentity(&cert, id.path)
}

// ancestry returns the leaf, followed by every CA in its file that has issued it, directly or
// through other CAs in the file.
func (id *identity) ancestry() []*x509.Certificate {
	found := []*x509.Certificate{id.Leaf}
	for i := 0; i < len(found); i++ {
		for _, ca := range id.presented[1:] {
			if !slices.Contains(found, ca) && hasIssued(ca, found[i]) {
				found = append(found, ca)
			}
		}
	}
	return found
}

// checkIssuers returns an error unless the chain of id leads to a CA that clients probably trust: a
// CA of the system, a root CA of the peers, or the CA at which the chain of the earlier
// certificate, baseline, ends. If baseline is nil, there is nothing to compare with, so
// checkIssuers objects to the issuers only if the CAs in the file belong to another certificate.
func (id *identity) checkIssuers(baseline *identity, peerCAs *authorities, now time.Time) error {
	if err := id.httpChain(peerCAs, now).checkHTTP(now); err != nil {
		// reviewHTTP has checked the part of the chain that existing clients need. So this error is about
		// a cross-certificate beyond that part, which only some clients need.
		return err
	}
	isPublic := func(id *identity) bool {
		return id != nil && verify(id.presented, x509.VerifyOptions{CurrentTime: now}) == nil
	}
	c, ancestry := id.chain(peerCAs, now), id.ancestry()
	last := c[len(c)-1]
	if last.trusted && isRoot(last.Certificate) && !isPublic(baseline) {
		return nil
	}
	// The file's CAs are stale if none of them has issued the leaf. The exception is a file in which a
	// CA has the same issuer as the leaf, which suggests that a root has signed the leaf directly.
	isStale := len(ancestry) == 1 && len(id.presented) > 1 &&
		!anyHasIssuerOf(id.presented[1:], id.Leaf)
	switch {
	case baseline == nil && !isStale,
		baseline != nil && anyHasIssuerOf(ancestry, baseline.top(now)), isPublic(id):
		return nil
	case isStale:
		return fmt.Errorf("the certificate in %s is followed by other CAs than its issuer, %s",
			id.path, id.Leaf.Issuer)
	}
	return fmt.Errorf("the chain in %s leads to the CA %s, and no longer to %s, so it is incomplete "+
		"or needs another trusted CA", id.path, id.top(now).Issuer, baseline.top(now).Issuer)
}

func anyHasIssuerOf(list []*x509.Certificate, cert *x509.Certificate) bool {
	return slices.ContainsFunc(list, func(other *x509.Certificate) bool {
		return haveSameIssuer(other, cert)
	})
}
