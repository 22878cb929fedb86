package transport

import (
	"bufio"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/raft"
)

// tune asks the system to notice a peer that cannot be reached any more, also while nothing is
// sent.
func (t *Transport) tune(conn net.Conn) {
	if tcp, ok := socketOf(conn).(*net.TCPConn); ok {
		if err := sockets.LimitUnacked(tcp, t.config.WriteTimeout); err != nil {
			t.log.Debug("cannot set the TCP timeout for unacknowledged data on a connection", "cause", err)
		}
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 5,
		})
	}
}

// hello returns this node's hello for the node with this number.
func (t *Transport) hello(to uint64) wire.Hello {
	h := t.config.Hello()
	h.To, h.Protocol = to, wire.Protocol
	return h
}

// judge decides about the other node's hello. First come the checks that are the same on all nodes,
// then the Handler decides.
func (t *Transport) judge(h wire.Hello) wire.HelloReply {
	refuse := func(code wire.HelloCode, format string, args ...any) wire.HelloReply {
		return wire.HelloReply{Code: code, Detail: fmt.Sprintf(format, args...)}
	}
	self := t.self.Load()
	if h.Protocol < wire.MinProtocol {
		return refuse(wire.HelloVersion, "protocol mismatch: node %d uses version %d, but node %d "+
			"requires at least %d",
			h.Node, h.Protocol, self, wire.MinProtocol)
	}
	if h.To != self && self != 0 { // the Handler of a node without an ID refuses every peer
		if t.config.Misdirected != nil {
			t.config.Misdirected(h)
		}
		return refuse(wire.HelloWrongNode, "the connection reached node %d, but was meant for node %d",
			self, h.To)
	}
	if h.Node == self || h.Node == 0 {
		return refuse(wire.HelloWrongNode, "a peer of node %d sent the invalid node ID %d",
			self, h.Node)
	}
	t.mu.Lock()
	known := t.peers[raft.NodeID(h.Node)]
	t.mu.Unlock()
	if known != nil && known.stale(h) {
		return refuse(wire.HelloWiped, "node %d is running on an older copy of its data directory than "+
			"it used before, so it may be missing votes or acknowledged entries. Restore the newer "+
			"directory, or, if it is lost, run `drystone member replace %d`",
			h.Node, h.Node)
	}
	reply := t.handler.Check(h)
	reply.Hello = wire.Hello{}
	return reply
}

// refusing notes that this node refuses another.
func (t *Transport) refusing(node uint64, address net.Addr, r wire.HelloReply) {
	t.counters.refused.Add(1)
	level := slog.LevelWarn
	if r.Code == wire.HelloVacant || r.Code == wire.HelloNotNow || r.Code == wire.HelloQuarantined {
		level = slog.LevelInfo // it joins, or starts, and tries again
	}
	t.tell(level, "refuses "+string(r.Code), raft.NodeID(node), "rejected a peer",
		"peer", node, "address", address, "code", r.Code, "detail", r.Detail)
}

// shaken is the result of a handshake: the other node's hello, or who refuses whom.
type shaken struct {
	hello        wire.Hello
	theirs, ours wire.HelloReply
}

// purpose is what a dialer adds to its hello, to say what a connection is for.
type purpose struct {
	features uint64 // the acceptor must support them
	pair     uint64 // see wire.Hello.Pair
}

// shake is the dialer's side of the handshake. errRefused: one of the two nodes refuses the other.
func (t *Transport) shake(conn net.Conn, to raft.NodeID, use purpose) (shaken, error) {
	t.tune(conn)
	conn.SetDeadline(time.Now().Add(t.config.HandshakeTimeout))
	hello := t.hello(uint64(to))
	hello.Features |= use.features
	hello.Pair = use.pair
	if _, err := conn.Write(wire.AppendHelloFrame(nil, hello)); err != nil {
		return shaken{}, err
	}
	reply, err := readReply(bufio.NewReaderSize(conn, handshakeBuffer))
	if err != nil {
		return shaken{}, fmt.Errorf("handshake: %w", err)
	}
	if reply.Code != wire.HelloOK {
		return shaken{theirs: reply}, errRefused
	}
	s := shaken{hello: reply.Hello, ours: t.judge(reply.Hello)}
	if s.ours.Code == wire.HelloOK {
		s.ours = t.expect(reply.Hello, to, use.features)
	}
	if s.ours.Code != wire.HelloOK {
		t.refusing(reply.Hello.Node, conn.RemoteAddr(), s.ours)
	}
	if _, err := conn.Write(wire.AppendHelloReplyFrame(nil, s.ours)); err != nil {
		return s, err
	}
	if s.ours.Code != wire.HelloOK {
		return s, errRefused
	}
	conn.SetDeadline(time.Time{})
	return s, nil
}

// expect refuses an acceptor with another number than the one dialled, or without the features.
func (t *Transport) expect(h wire.Hello, to raft.NodeID, features uint64) wire.HelloReply {
	if h.Node != uint64(to) {
		return wire.HelloReply{
			Code:   wire.HelloWrongNode,
			Detail: fmt.Sprintf("the peer is node %d, but node %d was expected at this address", h.Node, to),
		}
	}
	if h.Features&features != features {
		return wire.HelloReply{
			Code:   wire.HelloVersion,
			Detail: fmt.Sprintf("node %d does not accept snapshots from peers", to),
		}
	}
	return wire.HelloReply{}
}

func readReply(r *bufio.Reader) (wire.HelloReply, error) {
	body, err := wire.ReadFrame(r, wire.MaxHelloBytes, nil)
	if err != nil {
		return wire.HelloReply{}, err
	}
	return wire.DecodeHelloReply(body)
}
