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

// A node has neither the CAs that its clients trust, nor the names that they call. So it keeps its
// former HTTP certificate only if no client could use the new one. Otherwise it takes the new one,
// and compares it with the baseline: the last certificate that gave no reason for a warning.

// reviewHTTP returns the HTTP certificate to put in force, and updates the warnings about it. next
// has the content of the certificate's file, and the peers' CAs that will be in force.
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
	sharesRefusal := k.http == nil && k.peer == nil && peersRefuse // one certificate for both ports
	switch {
	case canKeep && (problem != nil || sharesRefusal):
		chosen = former
	case canKeep && k.http != nil && chosen.lacksIssuerOf(former):
		chosen = chosen.withChainOf(former)
		problem = fmt.Errorf("the certificate in %s is no longer followed by its intermediate CA, so "+
			"clients that trust only the root would refuse it. The node sends the former chain with "+
			"it, but cannot do so after a restart: add the chain to the file first", chosen.path)
	}
	if chosen != next.http && chosen != former { // the advice of report does not fit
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
		suspicion = fmt.Errorf("%w. The certificate is in force, and clients may refuse it: fix the "+
			"file, or restart the node if the change is intended", suspicion)
	}
	k.warn(warning.CertificateSuspect, "http", suspicion)
	return chosen
}

// checkHTTP returns an error if a client that needs the whole chain would refuse it.
func (c chain) checkHTTP(now time.Time) error {
	return cmp.Or(c.checkDates(now), c.checkUsage(x509.ExtKeyUsageServerAuth, "serverAuth"))
}

// upTo returns the chain without a new certificate of the CA at which the chain of baseline ends,
// such as a cross-certificate. Clients that accept baseline, which may be nil, do not need it.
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

// top returns the last certificate of the chain in the file. Clients have to supply its issuer.
func (id *identity) top(now time.Time) *x509.Certificate {
	c := id.chain(nil, now)
	return c[len(c)-1].Certificate
}

func isRoot(ca *x509.Certificate) bool { return hasIssued(ca, ca) }

// haveSameIssuer compares the issuers' names, and their key IDs if both certificates have one.
func haveSameIssuer(a, b *x509.Certificate) bool {
	lacksID := len(a.AuthorityKeyId) == 0 || len(b.AuthorityKeyId) == 0
	return bytes.Equal(a.RawIssuer, b.RawIssuer) &&
		(lacksID || bytes.Equal(a.AuthorityKeyId, b.AuthorityKeyId))
}

// checkAnyName returns an error if next has lost all of the node's names. The node answers to no
// other name, so no client could use that certificate.
func (id *identity) checkAnyName(next *identity, hosts []string) error {
	if slices.ContainsFunc(hosts, id.hasName) && !slices.ContainsFunc(hosts, next.hasName) {
		return fmt.Errorf("the certificate in %s has none of this node's names (%s), to which "+
			"--hostname adds", next.path, strings.Join(hosts, ", "))
	}
	return nil
}

func (id *identity) hasName(host string) bool { return id.Leaf.VerifyHostname(host) == nil }

// checkNames returns an error if the certificate lacks a name of the node that baseline has.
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

// lacksIssuerOf reports whether only the file of former has the intermediate CA that has signed id.
func (id *identity) lacksIssuerOf(former *identity) bool {
	return len(id.ancestry()) == 1 &&
		slices.ContainsFunc(former.presented[1:], func(ca *x509.Certificate) bool {
			return hasIssued(ca, id.Leaf) && !isRoot(ca)
		})
}

// withChainOf returns the certificate followed by the chain of former instead of its own.
func (id *identity) withChainOf(former *identity) *identity {
	cert := *id.Certificate
	cert.Certificate = slices.Concat([][]byte{id.Leaf.Raw}, former.Certificate.Certificate[1:])
	return newIdentity(&cert, id.path)
}

// ancestry returns the leaf, and the CAs of its file that lie on any path from it.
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

// checkIssuers returns an error unless the chain leads to a CA that clients probably trust: the CA
// at which the chain of baseline ends, a CA of the system, or a root of the peers. Without a
// baseline it finds only a chain that belongs to another certificate.
func (id *identity) checkIssuers(baseline *identity, peerCAs *authorities, now time.Time) error {
	if err := id.httpChain(peerCAs, now).checkHTTP(now); err != nil {
		return err // of a cross-certificate, which only some clients need
	}
	isPublic := func(id *identity) bool {
		return id != nil && verify(id.presented, x509.VerifyOptions{CurrentTime: now}) == nil
	}
	c, ancestry := id.chain(peerCAs, now), id.ancestry()
	last := c[len(c)-1]
	if last.trusted && isRoot(last.Certificate) && !isPublic(baseline) {
		return nil
	}
	// A CA with the same issuer as the leaf suggests that a root has signed the leaf directly.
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
