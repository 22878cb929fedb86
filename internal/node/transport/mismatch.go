package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// A mismatch is a difference between the TLS settings of two nodes that prevents them from
// connecting. The text of a mismatch has no subject, because it is printed after "the peer".
var (
	errPeerIsPlain = errors.New("does not use TLS, which this node requires: start it with --certs, " +
		"or start this node with --allow-plain")
	errPeerNeedsTLS = errors.New("uses TLS, but this node has no certificate: start this node " +
		"with --certs")
)

// describeMismatch returns the mismatch that a failed handshake shows, or "" for any other error.
func describeMismatch(err error) string {
	const sameCA = "all nodes need the same CAs in ca.pem or --peer-ca"
	if errors.Is(err, errPeerIsPlain) || errors.Is(err, errPeerNeedsTLS) {
		return err.Error()
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "has a TLS certificate of an unknown CA: " + sameCA
	}
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "has an invalid TLS certificate: " + strings.TrimPrefix(e.Err.Error(), "x509: ")
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "remote error" { // a TLS alert
		alert := strings.TrimPrefix(e.Err.Error(), "tls: ")
		if strings.Contains(alert, "certificate") {
			return "refuses this node's TLS certificate (" + alert + "): it must be valid by the peer's " +
				"clock, and " + sameCA
		}
		return "aborted the TLS handshake: " + alert
	}
	if text, ok := strings.CutPrefix(err.Error(), "tls: "); ok {
		return "failed the TLS handshake: " + text
	}
	return ""
}

// CertificateMismatch describes the TLS mismatch that an error of WhoIs shows, such as a refused
// certificate. It returns "" for any other error, and if the peer has only hung up.
func CertificateMismatch(err error) string {
	if errors.Is(err, errPeerIsPlain) { // the peer hung up, which a node that is stopping does too
		return ""
	}
	return describeMismatch(err)
}

const (
	// hangUpPeriod is how long a peer must keep hanging up on dials before this node suspects a TLS
	// mismatch. It is also the interval between further checks. A node that is stopping hangs up too,
	// but not for long.
	hangUpPeriod = time.Second

	// mismatchLifetime is how long a mismatch is reported after the last failed dial.
	mismatchLifetime = 10 * time.Second
)

// mismatches holds the state of the addresses whose last dial failed with a possible mismatch.
type mismatches struct {
	mu        sync.Mutex
	byAddress map[string]mismatch
}

type mismatch struct {
	description string    // "" if the peer has hung up for an unknown reason
	at          time.Time // the time of the last diagnosis, or of the first hang-up
}

func (m *mismatches) get(address string) (mismatch, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found, ok := m.byAddress[address]
	return found, ok
}

func (m *mismatches) set(address, description string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byAddress == nil {
		m.byAddress = map[string]mismatch{}
	}
	m.byAddress[address] = mismatch{description, time.Now()}
}

func (m *mismatches) clear(address string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.byAddress, address)
}

// diagnose records the result of a dial and its handshake, and logs a new mismatch.
func (t *Transport) diagnose(ctx context.Context, address string, err error) {
	if err == nil {
		t.mismatches.clear(address)
		return
	}
	last, failedBefore := t.mismatches.get(address)
	switch hungUp := isHangUp(err) || errors.Is(err, errPeerIsPlain); {
	case !hungUp && describeMismatch(err) == "":
		t.mismatches.clear(address)
		return
	case !hungUp:
	case !failedBefore:
		t.mismatches.set(address, "")
		return
	case time.Since(last.at) < hangUpPeriod:
		return
	// A node that requires TLS hangs up on a plain peer without giving a reason, so probe for TLS.
	case t.config.Security == nil && t.speaksTLS(ctx, address):
		err = errPeerNeedsTLS
	}
	description := describeMismatch(err)
	t.mismatches.set(address, description)
	if description != "" && description != last.description {
		t.warn("mismatch "+address, 0, "the peer at "+address+" "+description)
	}
}

// Mismatches returns a sentence for each peer that this node cannot connect to because their TLS
// settings differ, ordered by address.
func (t *Transport) Mismatches() (sentences []string) {
	m := &t.mismatches
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.byAddress, func(_ string, found mismatch) bool {
		return time.Since(found.at) > mismatchLifetime
	})
	for address, found := range m.byAddress {
		if found.description != "" {
			sentences = append(sentences, "the peer at "+address+" "+found.description)
		}
	}
	slices.Sort(sentences)
	return sentences
}
