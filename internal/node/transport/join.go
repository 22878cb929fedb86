package transport

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// JoinTimeout is the longest time of a Join. It includes the change of the configuration.
const JoinTimeout = 15 * time.Second

// Join asks the node at an address to admit this one to its cluster, and returns the answer. An
// error means that there was none.
func (t *Transport) Join(ctx context.Context, address string) (_ wire.HelloReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, JoinTimeout)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	defer func() { t.diagnose(ctx, address, err) }()
	conn, err := t.dial(ctx, address)
	if err != nil {
		return wire.HelloReply{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	h := t.hello(0)
	h.Features |= wire.FeatureJoin
	if _, err := conn.Write(wire.AppendHelloFrame(nil, h)); err != nil {
		return wire.HelloReply{}, err
	}
	body, err := wire.ReadFrame(bufio.NewReader(conn), wire.MaxJoinBytes, nil)
	if err != nil {
		return wire.HelloReply{}, fmt.Errorf("no response to the join request: %w", err)
	}
	return wire.DecodeHelloReply(body)
}

// letJoin answers a node that asks to join. The connection ends with that.
func (t *Transport) letJoin(conn net.Conn, h wire.Hello) error {
	t.pending.remove(conn)
	ctx, cancel := context.WithTimeout(t.ctx, JoinTimeout-JoinTimeout/3) // the rest is for the answer
	defer cancel()
	conn.SetDeadline(time.Now().Add(JoinTimeout))
	self := t.self.Load()
	onlyAsks := h.Node == 0 && h.Name == "" // see WhoIs
	reply := wire.HelloReply{Code: wire.HelloWrongNode,
		Detail: fmt.Sprintf("node ID %d is already in use by the node that received the join "+
			"request: choose another --id", self)}
	switch {
	case h.Protocol < wire.MinProtocol:
		reply.Code = wire.HelloVersion
		reply.Detail = fmt.Sprintf("protocol mismatch: node %d uses version %d, but node %d "+
			"requires at least %d", h.Node,
			h.Protocol, self, wire.MinProtocol)
	case !onlyAsks && (h.Node != self || h.Node == 0):
		reply = t.config.Join(ctx, h)
	}
	reply.Hello = t.hello(h.Node)
	if onlyAsks && t.config.Routes != nil {
		reply.Hello.Routes = t.config.Routes()
	}
	// Package membership logs repairs.
	if reply.Code != wire.HelloOK && !onlyAsks && h.Features&wire.FeatureRepair == 0 {
		t.refusing(h.Node, conn.RemoteAddr(), reply)
	}
	if _, err := conn.Write(wire.AppendHelloReplyFrame(nil, reply)); err != nil {
		return err
	}
	return errRefused // nothing more is said here
}

// Disconnect closes the connections to and from a peer, and does not call Lost (see Handler).
// The peer can connect again if Check accepts it. This node dials it again, too: a handshake that
// is under way may be that of an identity which it has no more.
func (t *Transport) Disconnect(id raft.NodeID) {
	t.mu.Lock()
	p := t.peers[id]
	t.mu.Unlock()
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range []*link{p.in, p.out} {
		if l != nil {
			l.close()
		}
	}
	p.in, p.out = nil, nil
	p.closeBulks(nil)
	if p.cancel != nil && p.t.ctx.Err() == nil {
		p.cancel()
		p.startDialer()
	}
}
