// Package transport carries wire.Messages between nodes over TCP, or over the connections of a
// program that embeds a node (see AdaptDial).
//
// Two nodes have a link for messages in each direction. A link is a control connection and an entry
// connection (link.go). On each, the dialer sends a Hello. The acceptor answers with its verdict
// and its own Hello, and the dialer answers with its verdict. After that the dialer only sends and
// the acceptor only receives. No other message is accepted before both agree, so a node of another
// cluster, or one with an emptied directory, cannot send a term or a vote.
//
// With a Security, a TLS handshake in which both sides show a certificate comes before the Hello.
//
// Messages may be lost, as raft allows: if there is no connection, if a peer is too slow and its
// queue is full, or if a connection breaks. They are never changed, and a connection never repeats
// them. Bulk messages (wire.IsBulk) keep their order, and so do the others, but either kind may
// overtake the other. All queues have a limit.
//
// A snapshot has a connection of its own, so that it never delays a heartbeat: see Ship.
//
// With TLS, the acceptor refuses a peer that has no certificate (security.go: secure).
//
// # Goroutines
//
// [Start], [Transport.SetPeers] and [Transport.Reclaim] start the acceptor, and the dialers,
// readers and senders, which each work on one connection. One goroutine sends the keepalives of all
// connections. [Transport.Close] stops them all.
//
// The three frames of the handshake must arrive within 5 s. The acceptor also closes the connection
// if a Raft message is wrongly addressed: the field From must name the dialer, and the field To
// must name the acceptor.
package transport

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/raft"
)

// Config has the settings of a Transport. Sizes and durations of zero stand for their defaults.
type Config struct {
	Listen   string       // host:port to accept peers on
	Listener net.Listener // used, and closed, instead of Listen when not nil

	// Dial connects to a peer; nil is TCP.
	Dial DialFunc

	Security *Security // nil: no TLS

	// Hello returns this node's hello for each handshake. To and Protocol are filled in later. Node
	// changes only from 0: see SetNode.
	Hello func() wire.Hello

	// Accept decides about a snapshot of so many bytes that a peer offers. It returns where to store
	// it, an error, or nil and nil if this node has it already. One is received at a time. Without
	// Accept, all are refused.
	Accept func(from raft.NodeID, meta raft.SnapshotMeta, bytes int64) (Incoming, error)

	// Join decides about a node that asks to join the cluster. Without it, Check decides.
	Join func(ctx context.Context, h wire.Hello) wire.HelloReply

	// Borrow is called after each Handler.Receive, on the connection's goroutine, which it may use for
	// the work that the messages cause. If it can block, call Reclaim periodically. It may be nil.
	Borrow func()

	// Missed is called after each dial that has not led to a connection, and once during a dial that
	// takes long. answer is the hello of the node at that address, or zero if none has answered. It
	// may be nil.
	Missed func(id raft.NodeID, address string, answer wire.Hello)

	// Misdirected is called for a hello that is meant for another node ID, which the transport refuses
	// without a call of Handler.Check. It may be nil.
	Misdirected func(h wire.Hello)

	// CalledFrom is called after Handler.Met for a peer that has dialed over TCP. address has the
	// connection's source host, and the port that the peer advertises. It may be nil.
	CalledFrom func(id raft.NodeID, address string)

	// Reached is called after Handler.Met for a peer that this node has dialed at an address. remote
	// is where that connection ends. It may be nil.
	Reached func(id raft.NodeID, address string, remote net.Addr)

	// Routes returns wire.Hello.Routes, for a node that asks who this one is. It may be nil.
	Routes func() string

	Election time.Duration // the shortest election timeout, 300 ms; see wire.EntryWatch

	MaxQueueBytes    int           // waiting for one peer, 64 MiB; then the oldest are dropped
	MaxFrameBytes    int           // of one message, 64 MiB; a larger one cannot be sent
	WriteTimeout     time.Duration // a connection that takes no data for so long is closed, 5 s
	HandshakeTimeout time.Duration // for all three frames, 5 s
	ShipTimeout      time.Duration // a transfer of which nothing moves for so long fails, 10 s

	// AnswerTimeout replaces a connection if the peer has not answered for so long, on any connection.
	// 0: never if the system itself limits how long data stays unacknowledged, and 10 s otherwise.
	AnswerTimeout time.Duration

	Logger *slog.Logger // nil: nothing is logged
}

// DefaultAnswerTimeout is the Config.AnswerTimeout for connections that the system does not watch.
const DefaultAnswerTimeout = 10 * time.Second

// Handler is called when something happens. Many goroutines call its methods. For one connection,
// Receive is called in the order of the messages, and only after Met. Met and Lost of one peer are
// called one at a time. While a method blocks, its connection waits. None may call Close, which
// waits for all of them.
type Handler interface {
	// Check decides about a handshake, in both directions. HelloOK accepts the peer; any other code is
	// sent to it with Detail. The version, the numbers of the nodes, and whether the peer's directory
	// is an older copy were checked before.
	Check(wire.Hello) wire.HelloReply
	// Met is called after a handshake that both sides accepted, and before Receive.
	Met(wire.Hello)
	// Receive is called with the messages that have arrived on a connection, and the hello of their
	// sender. They may be late: this node may have met another directory of the same number since. The
	// Handler may keep the messages and the slice.
	Receive(from wire.Hello, messages []wire.Message)
	// Lost is called at once when a connection with a peer breaks, in either direction, and then not
	// again until the next Met. It is not called when this side closes the connection, unless Met has
	// not returned by then.
	Lost(raft.NodeID)
	// Refused is called when a peer refuses this node.
	Refused(by raft.NodeID, reply wire.HelloReply)
}

// Transport has the connections of a node with its peers.
type Transport struct {
	config   Config
	handler  Handler
	self     atomic.Uint64 // this node's number; 0 until SetNode, if it has none
	log      *slog.Logger
	quota    logQuota
	listener net.Listener
	ctx      context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup
	pending  handshakes
	pairs    pairs
	resolver *resolver // nil with Config.Dial
	inbound  receiving // of snapshots
	counters counters

	mismatches    mismatches
	acceptFailure atomic.Pointer[acceptFailure] // see AcceptError

	mu    sync.Mutex
	peers map[raft.NodeID]*peer // never shrinks; only nodes of this cluster get an entry
}

// Start listens, and accepts from then on. The error is that of listening.
func Start(c Config, h Handler) (*Transport, error) {
	setDefault(&c.Election, 300*time.Millisecond)
	setDefault(&c.MaxQueueBytes, 64<<20)
	setDefault(&c.MaxFrameBytes, 64<<20)
	setDefault(&c.WriteTimeout, 5*time.Second)
	setDefault(&c.HandshakeTimeout, handshakeTimeout)
	setDefault(&c.ShipTimeout, 10*time.Second)
	if !sockets.KnowsUnacked {
		setDefault(&c.AnswerTimeout, DefaultAnswerTimeout)
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Borrow == nil {
		c.Borrow = func() {}
	}
	if c.Listener == nil {
		l, err := net.Listen("tcp", c.Listen)
		if err != nil {
			return nil, fmt.Errorf("listen for peers: %w", err)
		}
		c.Listener = l
	}
	t := &Transport{
		config: c, handler: h, log: c.Logger, listener: c.Listener,
		peers: make(map[raft.NodeID]*peer),
	}
	t.SetNode(c.Hello().Node)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	if c.Dial == nil {
		t.resolver = newResolver(t.ctx)
		t.config.Dial = t.resolver.dial
	}
	t.running.Go(t.accept)
	t.running.Go(t.sendKeepalives)
	return t, nil
}

func setDefault[T int | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}

// SetNode sets the ID of a node that was started without one. Call it before the Handler accepts a
// peer.
func (t *Transport) SetNode(id uint64) { t.self.Store(id) }

// Addr is where peers are accepted.
func (t *Transport) Addr() net.Addr { return t.listener.Addr() }

// SetPeers sets the nodes to keep connections to, with their addresses. Connections
// with other nodes are closed, and Lost is not called for them (see Handler). A changed address is
// used for the next dial, which begins at once if there is no connection. This node itself may be
// among them, and is ignored.
func (t *Transport) SetPeers(addresses map[raft.NodeID]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return
	}
	for id, p := range t.peers {
		if _, ok := addresses[id]; !ok {
			p.undial()
		}
	}
	for id, address := range addresses {
		if uint64(id) != t.self.Load() {
			t.peerLocked(id).dialTo(address)
		}
	}
}

// Send writes messages to a peer, or queues them. It never blocks. The caller may use the slice
// again, but must not change what the messages refer to. Messages to an unknown peer, or without
// room in the queue, are dropped and counted.
func (t *Transport) Send(to raft.NodeID, messages []wire.Message) {
	t.mu.Lock()
	p := t.peers[to]
	t.mu.Unlock()
	if p == nil {
		t.counters.strayed.Add(uint64(len(messages)))
		return
	}
	p.send(messages)
}

// Close ends all connections and drops the queues. When it returns, all goroutines have ended, and
// no method of the Handler is called any more.
func (t *Transport) Close() {
	t.mu.Lock() // no SetPeers starts a dialer from here on
	t.cancel()
	t.mu.Unlock()
	t.listener.Close()
	t.running.Wait()
}

// peer returns the record of a node, and makes one if there is none.
func (t *Transport) peer(id raft.NodeID) *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.peerLocked(id)
}

func (t *Transport) peerLocked(id raft.NodeID) *peer {
	p, ok := t.peers[id]
	if !ok {
		p = newPeer(t, id)
		t.peers[id] = p
	}
	return p
}

func assert(ok bool, msg string) {
	if !ok {
		panic("transport: " + msg)
	}
}
