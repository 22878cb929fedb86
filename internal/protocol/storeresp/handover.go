package storeresp

import (
	"context"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// Package sentinel explains the handover at a planned change of the master.

// PrepareTransfer holds back new writes before a leadership transfer, and reports whether the
// transfer may begin. See sentinel.Sentinel.PrepareTransfer.
func (s *Server) PrepareTransfer() bool { return s.sentinel.PrepareTransfer() }

func (s *Server) hasWritesInFlight() bool {
	return slices.ContainsFunc(s.connections(), func(c *client) bool { return c.gate.InFlight() })
}

// awaitHandover blocks while a handover holds back writes. It returns nil when the write may begin,
// or errHangUp if the client has left in the meantime.
func (c *conn) awaitHandover() *gateway.Error {
	for held := c.gate.Begin(c.out.send); held != nil; held = c.gate.Begin(c.out.send) {
		heldAt := time.Now()
		<-held
		c.stalledFor += time.Since(heldAt)
		if c.hasClosedAfterReply() {
			return c.dropRest()
		}
	}
	if c.hasLeftForNewMaster() {
		return c.dropRest()
	}
	return nil
}

// dropRest gives up a write that has not been submitted, and all commands behind it, because the
// client seems to have left for the new master. It makes errRestNotRun the connection's last reply,
// and returns errHangUp.
func (c *conn) dropRest() *gateway.Error {
	c.out.lastReply = errRestNotRun
	return errHangUp
}

// awaitHandoverEnd waits for the end of a planned change of the master. It returns false if ctx has
// ended.
func awaitHandoverEnd(ctx context.Context, held <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-held:
	}
	return ctx.Err() == nil
}
