package server

import (
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/node/transport"
)

const (
	peerCheckEvery   = time.Second
	peerCheckTimeout = 2 * time.Second
)

// checkPeers opens a test connection to each peer after the node's peer certificate or CAs have
// changed, and retries until all peers have accepted one. It runs until the server stops. A change
// affects only new connections, so without this check a mismatch between the nodes' files would go
// unnoticed until a restart.
func (s *Server) checkPeers() {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-s.done
		cancel()
	}()
	poll := time.NewTicker(peerCheckEvery)
	defer poll.Stop()
	// Keyring.PeerChanges counts the changes of the peer certificate and CAs. tried is that count at
	// the last test, and accepted is the count at the last test that all peers accepted.
	var accepted, tried uint64
	for {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
		changes := s.keyring.PeerChanges()
		if changes == accepted {
			continue
		}
		problem, allAccepted := s.tryPeers(ctx)
		switch {
		case problem == "":
			s.warnings.Clear(warning.PeerRefusesCertificate, "")
		case tried == changes:
			// Warn only from the second test of a change on. At the first test, the peer may be about to
			// load the same change.
			s.warnings.Set(warning.PeerRefusesCertificate, "", problem)
		}
		if tried = changes; allAccepted {
			accepted = changes
		}
	}
}

// tryPeers opens a test connection to each peer. problem describes the first peer whose TLS
// settings do not match this node's, or is "". allAccepted reports whether every connection
// succeeded.
func (s *Server) tryPeers(ctx context.Context) (problem string, allAccepted bool) {
	status, allAccepted := s.gateway.LocalStatus()
	for _, m := range status.Members {
		if m.ID == status.NodeID || m.Peer == "" {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, peerCheckTimeout)
		err := s.node.TryPeer(ctx, m.Peer)
		cancel()
		if err == nil {
			continue
		}
		if mismatch := transport.CertificateMismatch(err); mismatch != "" {
			return fmt.Sprintf("since this node's certificate files changed, node %d %s. Only the open "+
				"connections still work: fix the files before any node restarts", m.ID, mismatch), false
		}
		allAccepted = false
	}
	return "", allAccepted
}
