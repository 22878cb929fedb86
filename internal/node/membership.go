package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// withMembership runs f where this node's membership may be touched, and carries out what follows.
func (n *Node) withMembership(f func(*membership.Membership)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n.membership)
	if fx := n.carryOut(); fx.Step != nil || fx.Save != nil || fx.Open {
		n.aside.Go(func() {
			if err := n.enter(fx); err != nil {
				n.fail(err)
			}
		})
	}
}

// carryOut carries out the effects of the membership that need no disk, and returns all of them.
// The caller holds mu, and passes the result to enter.
func (n *Node) carryOut() (fx membership.Effects) {
	n.removed.Store(n.membership.Identity().Removed != "")
	if n.peers == nil || n.closed {
		return fx
	}
	n.setID(n.membership.Identity().Node)
	fx = n.membership.Effects()
	for _, line := range fx.Log {
		n.config.Logger.Log(context.Background(), slog.Level(line.Level), line.Text, line.Details...)
	}
	for _, id := range fx.HangUp {
		n.peers.Disconnect(id)
	}
	if fx.Dial != nil {
		n.peers.SetPeers(fx.Dial)
	}
	for _, inquiry := range fx.Inquire {
		n.aside.Go(func() { n.inquire(inquiry) })
	}
	if fx.WakeMs > 0 {
		n.aside.Go(func() { n.wakeMembership(fx.WakeMs) })
	}
	if fx.Join != nil {
		n.aside.Go(func() { n.sendJoin(*fx.Join) })
	}
	if fx.Leave {
		n.member.halt()
	}
	if fx.Leave || n.member == nil && n.removed.Load() {
		n.markLeft()
	}
	return fx
}

// wakeMembership carries out membership.Effects.WakeMs.
func (n *Node) wakeMembership(afterMs uint64) {
	select {
	case <-time.After(time.Duration(afterMs) * time.Millisecond):
		n.withMembership(func(m *membership.Membership) { m.Woken(n.now()) })
	case <-n.ending:
	}
}

// Left returns a channel that is closed when the node was removed from its cluster, and has ended
// its part in it. The node then refuses all calls. Removal has the reason.
func (n *Node) Left() <-chan struct{} { return n.left }

// ErrRemoved matches every error of Removal.
var ErrRemoved = errors.New("the node was removed from its cluster")

// removalError is the reason that the node's identity stores.
type removalError string

func (e removalError) Error() string { return string(e) }
func (e removalError) Unwrap() error { return ErrRemoved }

// Removal returns an error that describes the node's removal from its cluster, or nil.
func (n *Node) Removal() error {
	if why := n.identity().Removed; why != "" {
		return removalError(why)
	}
	return nil
}

// enter takes the steps of a start, makes this node's identity durable, and opens the log.
func (n *Node) enter(fx membership.Effects) (err error) {
	for fx.Step != nil || fx.Save != nil {
		if fx.Step != nil {
			fx, err = n.takeStep(fx.Step)
		} else {
			fx, err = n.saveIdentity(*fx.Save)
		}
		if err != nil {
			return err
		}
	}
	if !fx.Open {
		return nil
	}
	return n.quarantineAfter(n.openMember())
}

func (n *Node) saveIdentity(id storage.Identity) (fx membership.Effects, err error) {
	n.savingIdentity.Lock()
	defer n.savingIdentity.Unlock()
	err = storage.SaveIdentity(n.dir, id)
	isUnneeded := id.Removed != "" && errors.Is(err, disk.ErrDirDeleted) // no start will read it
	if err != nil && !isUnneeded {
		return fx, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.membership.Saved()
	n.wakeHandshakes()
	return n.carryOut(), nil
}

// identity is this node's. It is durable once the node has a cluster.
func (n *Node) identity() storage.Identity {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.membership.Identity()
}

// sendJoin sends a join request or a repair request, and passes the answer to the membership.
func (n *Node) sendJoin(q membership.JoinAttempt) {
	answer := n.request(q)
	n.withMembership(func(m *membership.Membership) { m.JoinAnswered(q.Address, answer) })
}

// request sends the request of an attempt after its delay. It returns the answer, or nil if there
// is none.
func (n *Node) request(q membership.JoinAttempt) *wire.HelloReply {
	select {
	case <-time.After(time.Duration(q.AfterMs) * time.Millisecond):
	case <-n.ending:
		return nil
	}
	if q.Address == "" {
		return nil
	}
	timeout := cmp.Or(time.Duration(q.TimeoutMs)*time.Millisecond, transport.JoinTimeout)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	reply, err := n.peers.Join(ctx, q.Address)
	if err != nil {
		return nil
	}
	return &reply
}

// serveJoin relays a joiner's request to the leader, and returns the answer for the joiner.
func (n *Node) serveJoin(ctx context.Context, h wire.Hello) (verdict wire.HelloReply) {
	var q api.AdminRequest
	n.withMembership(func(m *membership.Membership) { q, verdict = m.JoinRequest(h) })
	if q.Op == api.AdminRepair {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, membership.RepairTimeoutMs*time.Millisecond)
		defer cancel()
	}
	if verdict.Code == wire.HelloOK {
		r := n.Administer(ctx, q)
		n.withMembership(func(m *membership.Membership) { verdict = m.JoinReply(h, r) })
	}
	return verdict
}

// probe asks the node at a peer address who it is.
func (n *Node) probe(address string, timeoutMs uint64) (p host.Probe) {
	timeout := time.Duration(timeoutMs) * time.Millisecond
	p.Hello, p.Connected, p.Mismatch = n.peers.Identify(address, timeout)
	return p
}

// hello is how this node presents itself.
func (n *Node) hello() (h wire.Hello) {
	n.withMembership(func(m *membership.Membership) { h = m.Hello() })
	return h
}

// Check decides whether a peer may talk to this node, before a term or message of it is looked at.
func (n *Node) Check(h wire.Hello) (verdict wire.HelloReply) {
	check := func(m *membership.Membership) { verdict = m.Check(n.now(), h) }
	n.withMembership(check)
	if verdict.Code == wire.HelloNotNow {
		n.awaitDisk()
		n.withMembership(check)
	}
	n.resumeTicks()
	return verdict
}

// Met is told of every accepted handshake, whoever dialled.
func (n *Node) Met(h wire.Hello) {
	n.withMembership(func(m *membership.Membership) { m.Met(n.now(), h) })
	n.resumeTicks()
}

// Receive takes what a peer said. It waits while more is waiting here than may.
func (n *Node) Receive(from wire.Hello, messages []wire.Message) {
	if n.faults != nil && n.faults.KeepOut(from.Node, messages) {
		return
	}
	n.mu.Lock()
	heard := n.membership.Accepts(n.now(), &from) && n.member != nil
	n.mu.Unlock()
	if heard {
		n.inbox.receive(host.Received{
			From: raft.NodeID(from.Node), Incarnation: from.Incarnation, Messages: messages,
		})
	}
	// Otherwise it is of a cluster that this node has not joined yet; raft sends again.
}

// Lost is told when an established connection broke.
func (n *Node) Lost(from raft.NodeID) {
	n.withMembership(func(m *membership.Membership) { m.Lost(from) })
	n.resumeTicks()
	if n.joined() != nil {
		n.inbox.put(func(p *host.Events) { p.Lost = append(p.Lost, from) })
	}
}

// Refused is told when a peer does not take this node.
func (n *Node) Refused(by raft.NodeID, r wire.HelloReply) {
	n.withMembership(func(m *membership.Membership) { m.Refused(by, r) })
	n.resumeTicks()
}

var _ transport.Handler = (*Node)(nil)
