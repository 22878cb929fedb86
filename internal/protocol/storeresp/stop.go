package storeresp

import (
	"context"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
)

// A planned stop gives no error. At the master, it begins with a handover (handover.go). Workers
// record a job right after its pop, and lose it if that fails. So the node then gives out no more
// items, and serves all other commands for a while. A pop waits until its connection is closed,
// because that is where a worker survives it.

const (
	stopGrace = time.Second
	// After stopGrace, a connection is closed once it has been quiet for stopQuiet: a client that
	// has just received a reply may be in the middle of a pipeline or a job. After half as long
	// again, briefQuiet is enough, and after a second stopGrace all are closed.
	stopQuiet, briefQuiet = 50 * time.Millisecond, 2 * time.Millisecond

	readyPollEvery = 5 * time.Millisecond
)

// Stop moves the clients to other nodes while this one still works. It returns when they have their
// replies, and all undelivered items are back; or 4 s after the handover, or when ctx ends.
func (s *Server) Stop(ctx context.Context) {
	s.handOver(ctx)
	s.stopping.Store(true)
	ctx, cancel := context.WithTimeout(ctx, 4*stopGrace)
	defer cancel()
	for end := time.Now().Add(stopGrace); s.hasClients() && time.Now().Before(end); {
		if !sleep(ctx, stopQuiet) {
			break
		}
	}
	s.closeListeners()
	s.interruptWhenQuiet(ctx)
	for s.isBusy() && sleep(ctx, time.Millisecond) {
	}
	if r := &s.returns; !r.isIdle() {
		s.Log.Warn("stopping before all undelivered items are put back, so they may be lost",
			"unresolved_pops", max(0, r.following.Load()), "bytes", r.bytes.Load())
	}
}

// handOver makes the sentinels announce another master, if this node is the master and has clients.
func (s *Server) handOver(ctx context.Context) {
	status, _ := s.Gateway.LocalStatus()
	master := sentinel.ChooseMaster(&status, false)
	isLeader := status.LeaderID == status.NodeID
	isMaster := isLeader || master != nil && master.ID == status.NodeID
	hasSuccessor := slices.ContainsFunc(status.Members, func(m api.MemberStatus) bool {
		return m.ID != status.NodeID && !m.NonVoter
	})
	if !isMaster || !hasSuccessor || !s.hasClients() {
		return
	}
	for !s.PrepareTransfer() && sleep(ctx, readyPollEvery) {
	}
	h := s.sentinel.BeginHandover()
	defer h.End()
	s.stopping.Store(true)
	if !isLeader || s.transferLeadership(ctx) {
		awaitHandoverEnd(ctx, h.Done())
	}
}

// transferLeadership reports whether another node leads, or may be about to. If not, the node tries
// again when it closes.
func (s *Server) transferLeadership(ctx context.Context) bool {
	call := s.Gateway.NewCall(gateway.Caller{Principal: gateway.Trusted, InProcess: true})
	defer call.Finish()
	call.SetTimeout(2 * sentinel.MaxHandoverDelay) // half of it is for the clients of other nodes
	call.Operation = &anyCommand
	_, e := call.Administer(ctx, api.AdminRequest{Op: api.AdminTransfer})
	return e == nil || e.Outcome == gateway.Unknown
}

func (s *Server) interruptWhenQuiet(ctx context.Context) {
	defer s.endParking()
	began, quiet := time.Now(), stopQuiet
	for left := s.connections(); len(left) > 0; {
		received := map[*client]int64{} // of the connections that are quiet now
		for _, c := range left {
			if count := c.received.Load(); !c.working.Load() || c.shown.Load().blocked {
				received[c] = count
			}
		}
		isLast := !sleep(ctx, quiet) || time.Since(began) > stopGrace
		left = slices.DeleteFunc(left, func(c *client) bool {
			before, wasQuiet := received[c]
			ends := isLast || c.done.Load() || wasQuiet && c.isSilentSince(before)
			if ends {
				c.socket.interrupt()
			}
			return ends
		})
		// A worker whose pop ends uses its other connections at once, so they are closed first.
		if s.endParking(); time.Since(began) > stopGrace/2 {
			quiet = briefQuiet
		}
	}
}

// isSilentSince reports whether the client has sent nothing since it had sent this many commands.
// If the node has stalled, as under a CPU limit, a command may still wait in the kernel. The kernel
// is asked first, so that a command which is read in between has time to be counted.
func (c *client) isSilentSince(received int64) bool {
	return !sockets.HasUnreadInput(c.socket.TCPConn) && c.received.Load() == received
}

// isBusy reports whether a connection or a return still needs the node.
func (s *Server) isBusy() bool {
	return slices.ContainsFunc(s.connections(), func(c *client) bool { return !c.done.Load() }) ||
		!s.returns.isIdle()
}

// park holds a request that would take an item from a node that stops.
func (c *conn) park() *gateway.Error {
	c.out.send()
	if c.subscribed.feed != nil {
		defer c.subscribed.deliverWhileBlocked(func(error) {})()
	}
	c.gate.Withdraw()
	<-c.server.parking.Done()
	return errHangUp
}
