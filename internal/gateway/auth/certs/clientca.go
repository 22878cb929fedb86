package certs

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// A CA in the file of --client-ca may still sign the clients' certificates, or may be left over
// from a rotation. The node cannot distinguish the two cases, so the expiry of a single client CA
// is never an urgent warning. That expiry also has a separate metric, so that it does not fire the
// alert DrystoneCertificateExpiring.

// current returns the CAs of the file, sorted by expiry. It omits a CA if the file has another
// certificate with the same subject that is valid now and expires later.
func (a *authorities) current(now time.Time) []*x509.Certificate {
	all := slices.DeleteFunc(slices.Clone(a.list), func(ca *x509.Certificate) bool {
		return slices.ContainsFunc(a.list, func(other *x509.Certificate) bool {
			return bytes.Equal(other.RawSubject, ca.RawSubject) && isValid(other, now) &&
				other.NotAfter.After(ca.NotAfter)
		})
	})
	slices.SortStableFunc(all, func(a, b *x509.Certificate) int {
		return a.NotAfter.Compare(b.NotAfter)
	})
	return all
}

func isValid(cert *x509.Certificate, now time.Time) bool {
	return !now.Before(cert.NotBefore) && !now.After(cert.NotAfter)
}

// checkExpiring returns an error if a client CA is in the last tenth of its life. It also returns
// an error if a client CA has expired, and the file has valid CAs but none that could be its
// successor. A successor is a valid CA whose validity starts later, and that did not issue the
// expired CA.
func (a *authorities) checkExpiring(now time.Time) error {
	const advice = "If clients still use it, replace it and their certificates. Otherwise remove it " +
		"from the file"
	all := a.current(now)
	for _, ca := range all {
		if isExpiring(ca, now) {
			return fmt.Errorf("the client CA %s in %s expires at %s. %s", ca.Subject, a.path,
				formatTime(ca.NotAfter), advice)
		}
	}
	if a.longestLived(now).checkDates(now) != nil {
		return nil // no CA in the file is valid, and review warns of that separately
	}
	for _, ca := range all {
		isSuccessor := func(other *x509.Certificate) bool {
			return isValid(other, now) && other.NotBefore.After(ca.NotBefore) && !hasIssued(other, ca)
		}
		if now.After(ca.NotAfter) && !slices.ContainsFunc(all, isSuccessor) {
			return fmt.Errorf("the client CA %s in %s expired at %s. %s", ca.Subject, a.path,
				formatTime(ca.NotAfter), advice)
		}
	}
	return nil
}

// ClientCAExpiry returns when the next of the clients' CAs expires, or when the last one expired.
// It returns the zero time if the node requires no client certificates.
func (k *Keyring) ClientCAExpiry() (expiry time.Time) {
	trusted, now := k.inForce.Load().clientCA, time.Now()
	if trusted == nil {
		return time.Time{}
	}
	for _, ca := range trusted.current(now) {
		expiry = ca.NotAfter
		if !now.After(expiry) {
			break
		}
	}
	return expiry
}
