package certs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
)

// selection is a set of certificates and trusted CAs for a node. It is not changed once it is in
// force. A field is nil if the node does not use that certificate or CA file.
type selection struct {
	http, peer       *identity
	peerCA, clientCA *authorities
}

// review puts the content of the files in force, and updates the warnings. If peers or clients
// would refuse a file's new content but accept its former content, the former content stays in
// force. The warning about that is urgent, because connections would fail after a restart with such
// files.
func (k *Keyring) review(now time.Time) {
	files := k.loaded()
	next, former := files, cmp.Or(k.inForce.Load(), &files)
	if files.peer != nil {
		problem := files.peer.checkPeer(files.peerCA, now)
		// If the new certificate and the new CA file do not work together, one of them may still be good,
		// as when a renewal coincides with a wrong CA file. Try each with the former version of the
		// other, and then both former versions.
		choices := []selection{
			{peer: former.peer, peerCA: files.peerCA}, {peer: files.peer, peerCA: former.peerCA}, *former,
		}
		i := slices.IndexFunc(choices, func(s selection) bool {
			return problem != nil && s.peer.checkPeer(s.peerCA, now) == nil
		})
		if i >= 0 {
			next.peer, next.peerCA = choices[i].peer, choices[i].peerCA
		}
		k.report("peer", problem, i >= 0)
		k.warn(warning.CertificateExpiring, "peer", next.peer.chain(next.peerCA, now).checkExpiring(now))
	}
	if files.http != nil {
		next.http = k.reviewHTTP(former.http, &next, next.peer != files.peer, now)
	}
	if files.clientCA != nil {
		problem := files.clientCA.longestLived(now).checkDates(now)
		keep := problem != nil && former.clientCA.longestLived(now).checkDates(now) == nil
		if keep {
			next.clientCA = former.clientCA
		}
		k.report("client CA", problem, keep)
		k.warn(warning.CertificateExpiring, "client CA", next.clientCA.checkExpiring(now))
	}
	k.warn(warning.SharedCA, "", k.checkSeparateCAs(&next, now))
	k.inForce.Store(&next)
	if next.peer != former.peer || next.peerCA != former.peerCA {
		k.peerChanges.Add(1)
	}
}

// report raises or clears the warning about files that peers or clients refuse. keptFormer is true
// if the former content stays in force.
func (k *Keyring) report(subject string, problem error, keptFormer bool) {
	var unused, unusable error
	switch {
	case keptFormer:
		unused = fmt.Errorf("%w. The former content stays in force, but after a restart connections "+
			"would fail: fix the file first", problem)
	case problem != nil:
		unusable = fmt.Errorf("%w, so new connections fail: replace it before any node restarts", problem)
	}
	k.warn(warning.CertificateNotReplaced, subject, unused)
	k.warn(warning.CertificateUnusable, subject, unusable)
}

// warn raises the warning about a subject, or clears it if problem is nil.
func (k *Keyring) warn(kind warning.Kind, subject string, problem error) {
	if problem == nil {
		k.config.Warnings.Clear(kind, subject)
	} else {
		k.config.Warnings.Set(kind, subject, problem.Error())
	}
}

// Expiry returns when the certificates in force expire. The keys "http" and "peer" give the
// earliest expiry of that port's certificate and its intermediate CAs. The key "ca" gives the
// expiry of the trusted CA of the peer certificate. Certificates that the node lacks are left out.
func (k *Keyring) Expiry() map[string]time.Time {
	s, now, expiry := k.inForce.Load(), time.Now(), map[string]time.Time{}
	if s.http != nil {
		expiry["http"] = s.http.httpChain(s.peerCA, now).withoutRoot().end()
	}
	if s.peer != nil {
		c := s.peer.chain(s.peerCA, now)
		expiry["peer"], expiry["ca"] = c.withoutRoot().end(), s.peerCA.longestLived(now).end()
		if root := c[len(c)-1]; root.trusted {
			expiry["ca"] = root.NotAfter
		}
	}
	return expiry
}

// PeerChanges counts how often the peer certificate or the peers' CAs in force have changed.
func (k *Keyring) PeerChanges() uint64 { return k.peerChanges.Load() }
