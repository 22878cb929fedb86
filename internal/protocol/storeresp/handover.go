package storeresp

import (
	"context"
	"slices"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
)

// Package sentinel explains the handover at a planned change of the master.

// PrepareTransfer is sentinel.Sentinel.PrepareTransfer.
func (s *Server) PrepareTransfer() bool { return s.sentinel.PrepareTransfer() }

func (s *Server) hasWritesInFlight() bool {
	return slices.ContainsFunc(s.connections(), func(c *client) bool { return c.gate.InFlight() })
}

// awaitHandover returns when a write may begin, or errHangUp if its client has left meanwhile.
func (c *conn) awaitHandover() *gateway.Error {
	for h := c.gate.Begin(c.out.send); h != nil; h = c.gate.Begin(c.out.send) {
		<-h.Done()
		if c.hasClosedAfterReply() {
			return errHangUp
		}
	}
	if c.hasLeftForNewMaster() {
		return errHangUp
	}
	return nil
}

// awaitHandoverEnd waits for the end of a planned change of the master. It returns false if ctx has
// ended.
func awaitHandoverEnd(ctx context.Context, h *sentinel.Handover) bool {
	select {
	case <-ctx.Done():
	case <-h.Done():
	}
	return ctx.Err() == nil
}
