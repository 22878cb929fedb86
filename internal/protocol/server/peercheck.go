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

// checkPeers opens a trial connection to each peer after the node's peer certificate or CAs have
// changed, until all peers have accepted one or the server stops. A change affects only new
// connections, so otherwise nobody would notice that the nodes' files disagree before a restart.
func (s *Server) checkPeers() {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-s.done
		cancel()
	}()
	poll := time.NewTicker(peerCheckEvery)
	defer poll.Stop()
	var accepted, tried uint64 // values of PeerChanges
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
		case tried == changes: // at the first try, the peer may be about to load the same change
			s.warnings.Set(warning.PeerRefusesCertificate, "", problem)
		}
		if tried = changes; allAccepted {
			accepted = changes
		}
	}
}

// tryPeers returns the message about a peer whose TLS settings do not match this node's, or "".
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
