package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/gateway/auth"
)

// Files names a node's certificate files. With the zero value, the node has no TLS.
type Files struct {
	// Dir is a certificate directory. The node signs a certificate with the CA there, for each port
	// that has no Pair below.
	Dir string

	HTTP     Pair
	ClientCA string // if set, HTTP clients must show a certificate of a CA in this file

	Peer   Pair
	PeerCA string // peers must show a certificate of a CA in this file; the default is Dir's
}

// SecuresHTTP reports whether the HTTP port has TLS.
func (f Files) SecuresHTTP() bool { return f.Dir != "" || f.HTTP.Cert != "" }

// SecuresPeers reports whether the peer port has TLS.
func (f Files) SecuresPeers() bool { return f.Dir != "" || f.Peer.Cert != "" }

// Config configures a Keyring.
type Config struct {
	Files
	Node uint64
	// Hosts returns the host names and IP addresses for a certificate that the node signs. The
	// certificate is replaced when they change. It may be nil.
	Hosts    func() []string
	Warnings *warning.Board
	Log      *slog.Logger // may be nil
}

// Keyring holds a node's current certificates and trusted CAs. It is safe for concurrent use.
type Keyring struct {
	config  Config
	reloads []func() // each function reloads the files of one auth.Reloader

	// Each Reloader is nil if the node does not use its file. signer holds the CA with which the node
	// signs its own certificate.
	signer, http, peer *auth.Reloader[*identity]
	peerCA, clientCA   *auth.Reloader[*authorities]

	signed *signed // nil without a signer; only Open and Run use it

	// baseline is the last HTTP certificate that clients were expected to accept, or nil. Only Open
	// and Run use it.
	baseline *identity

	inForce     atomic.Pointer[selection]
	peerChanges atomic.Uint64
	// sharedChain is the last chain, presented by a caller, that led through a client CA to a CA of
	// the peers; see noteSharedChain.
	sharedChain atomic.Pointer[[]*x509.Certificate]
}

// signed holds the certificate that the node has signed for itself, with the CA and the hosts from
// which it was made.
type signed struct {
	cert, ca *identity
	hosts    []string
}

// Open loads the files. Its error names the file and the cause. Call Run to follow changes.
func Open(c Config) (k *Keyring, err error) {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	var signer Pair
	if c.Dir != "" {
		ca := filepath.Join(c.Dir, CAFile)
		c.PeerCA = cmp.Or(c.PeerCA, ca)
		if c.HTTP.Cert == "" || c.Peer.Cert == "" {
			signer = Pair{ca, filepath.Join(c.Dir, CAKeyFile)}
		}
	}
	k = &Keyring{config: c}
	var errs [5]error
	k.peerCA, errs[0] = k.loadAuthorities(c.PeerCA)
	k.clientCA, errs[1] = k.loadAuthorities(c.ClientCA)
	k.signer, errs[2] = k.loadPair(signer, true)
	k.http, errs[3] = k.loadPair(c.HTTP, false)
	k.peer, errs[4] = k.loadPair(c.Peer, false)
	if err := cmp.Or(errs[:]...); err != nil {
		return nil, err
	}
	if err := k.renew(time.Now()); err != nil {
		return nil, err
	}
	k.review(time.Now())
	return k, nil
}

func (k *Keyring) loadAuthorities(path string) (*auth.Reloader[*authorities], error) {
	return load(k, auth.Source[*authorities]{
		Paths: []string{path},
		Parse: func(files [][]byte) (*authorities, error) { return parseAuthorities(path, files[0]) },
	})
}

func (k *Keyring) loadPair(p Pair, isCA bool) (*auth.Reloader[*identity], error) {
	return load(k, auth.Source[*identity]{
		Paths: []string{p.Cert, p.Key}, Read: p.read,
		Parse: func(files [][]byte) (*identity, error) {
			pair, err := p.parse(files[0], files[1])
			if err != nil {
				return nil, err
			}
			if isCA && !pair.Leaf.IsCA {
				return nil, fmt.Errorf("the certificate in %s is not a CA, so the node cannot sign with it",
					p.Cert)
			}
			return newIdentity(pair, p.Cert), nil
		},
	})
}

// load loads a source, and adds it to those that Run reloads. It returns nil for an empty path.
func load[T any](k *Keyring, source auth.Source[T]) (*auth.Reloader[T], error) {
	if source.Paths[0] == "" {
		return nil, nil
	}
	source.Warnings, source.Invalid = k.config.Warnings, warning.CertificateFileInvalid
	r, err := auth.Load(source)
	if err == nil {
		k.reloads = append(k.reloads, func() {
			if r.Reload() {
				k.config.Log.Info("reloaded certificate files", "files", strings.Join(source.Paths, ", "))
			}
		})
	}
	return r, err
}

// refreshEvery is how often Run polls the files. A changed file takes effect after at most two
// intervals.
const refreshEvery = 500 * time.Millisecond

// Run reloads the files, renews the node's certificate and updates the warnings, until done is
// closed.
func (k *Keyring) Run(done <-chan struct{}) {
	poll := time.NewTicker(refreshEvery)
	defer poll.Stop()
	for {
		select {
		case <-done:
			return
		case <-poll.C:
			k.refresh(time.Now())
		}
	}
}

func (k *Keyring) refresh(now time.Time) {
	for _, reload := range k.reloads {
		reload()
	}
	k.warn(warning.CertificateFileInvalid, "renewal", k.renew(now))
	k.review(now)
}

// renew signs a new certificate for the node if the current one is old, or if the CA or the node's
// hosts have changed.
func (k *Keyring) renew(now time.Time) error {
	if k.signer == nil {
		return nil
	}
	next := &signed{ca: k.signer.Value(), hosts: k.hosts()}
	if old := k.signed; old != nil && old.ca == next.ca &&
		slices.Equal(old.hosts, next.hosts) && !needsRenewal(old.cert.Leaf, now) {
		return nil
	}
	cert, err := issue(next.ca.Certificate, k.config.Node, next.hosts, now)
	if err != nil {
		return fmt.Errorf("cannot sign this node's certificate with the CA in %s: %w", k.config.Dir, err)
	}
	next.cert, k.signed = newIdentity(cert, ""), next
	k.config.Log.Info("signed this node's certificate", "ca", next.ca.Leaf.Subject.CommonName,
		"names", strings.Join(next.hosts, ","), "expires", formatTime(next.cert.Leaf.NotAfter))
	return nil
}

func (k *Keyring) hosts() []string {
	if k.config.Hosts == nil {
		return nil
	}
	return k.config.Hosts()
}

// loaded returns the last valid content of the files. A port without a certificate file gets the
// certificate that the node has signed.
func (k *Keyring) loaded() selection {
	s := selection{valueOf(k.http), valueOf(k.peer), valueOf(k.peerCA), valueOf(k.clientCA)}
	if k.signed != nil {
		s.http, s.peer = cmp.Or(s.http, k.signed.cert), cmp.Or(s.peer, k.signed.cert)
	}
	return s
}

func valueOf[T any](r *auth.Reloader[*T]) *T {
	if r == nil {
		return nil
	}
	return r.Value()
}

func (k *Keyring) httpCertificate() *tls.Certificate { return k.inForce.Load().http.Certificate }
func (k *Keyring) peerCertificate() *tls.Certificate { return k.inForce.Load().peer.Certificate }
