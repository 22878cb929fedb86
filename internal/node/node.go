package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/faults"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Node is a running member. Its methods may be called from any goroutine.
type Node struct {
	config  Config
	dir     disk.Dir
	owned   *disk.Owned // beneath dir; nil for a disk in memory
	unlock  func()
	started time.Time
	life    uint64 // a random number below lives
	inbox   *inbox
	loading loading
	pending pending
	faults  *faults.Faults // nil without Config.Faults
	aside   sync.WaitGroup // entering a cluster, and the end of a failure

	isLogChecked bool // precheckDatabase has passed; used only by the steps of a start

	appliers goroutineGroup // may run the program's code for the applier; see isReentrant

	leaderTerm    atomic.Uint64 // the last term in which this node knew the leader
	leaderChanges atomic.Uint64
	leadership    atomic.Pointer[leadership]

	active  atomic.Pointer[member] // member, for the paths that must not take mu
	id      atomic.Uint64          // see ID
	removed atomic.Bool            // the identity says that this node was removed

	left     chan struct{} // closed by markLeft; see Left
	markLeft func()

	bootstrapping chan struct{} // holds a token during a call of Bootstrap

	savingIdentity sync.Mutex // held while the identity file is written; lock it before mu

	mu         sync.Mutex
	peers      *transport.Transport // nil until it listens
	membership *membership.Membership
	member     *member       // nil until there is a cluster, and its log is read
	opened     chan struct{} // closed once there is a member
	diskDone   chan struct{} // closed and replaced after each step of a start; see awaitDisk
	closed     bool
	err        error
	done       chan struct{}
	closing    chan struct{} // closed with the first Close
	ending     chan struct{} // closed once nobody is waited for any more
}

// Open opens the data directory and listens for peers. The node answers, but takes no part before
// Load. Errors are those of the configuration, the directory and the peer address.
func Open(config Config) (*Node, error) {
	if err := config.setDefaults(); err != nil {
		return nil, err
	}
	unlocked, err := disk.OS(config.Dir)
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", config.Dir, err)
	}
	if config.HoldUpgrades { // check before locking the directory, which writes a file
		if err := checkHold(unlocked); err != nil {
			return nil, err
		}
	}
	dir, err := disk.Own(config.Dir)
	if err != nil {
		return nil, err
	}
	return open(config, dir, dir.Close)
}

// open is Open in a directory that is the node's own until unlock.
func open(config Config, dir disk.Dir, unlock func()) (_ *Node, err error) {
	n := &Node{
		config: config, unlock: unlock, started: time.Now(), life: rand.Uint64N(lives),
		inbox:  newInbox(),
		opened: make(chan struct{}), done: make(chan struct{}), closing: make(chan struct{}),
		ending: make(chan struct{}), diskDone: make(chan struct{}),
		bootstrapping: make(chan struct{}, 1),
	}
	n.leadership.Store(&leadership{changed: make(chan struct{})})
	n.id.Store(config.ID)
	n.left = make(chan struct{})
	n.markLeft = sync.OnceFunc(func() { close(n.left) })
	n.pending = pending{now: n.now}
	n.owned, _ = dir.(*disk.Owned)
	if config.UnsafeNoFsync {
		dir = disk.NoSync(dir)
	}
	if config.Faults {
		n.faults = faults.New(config.ID, n.deliver, config.Witness)
		dir = n.faults.Dir(dir)
	}
	n.dir = &retryDir{Dir: dir, log: config.Logger, ending: n.ending, read: &n.loading.read}
	defer func() {
		if err != nil {
			n.release()
		}
	}()
	if err := n.checkRestored(); err != nil {
		return nil, err
	}
	opened, err := storage.Start(n.dir, n.newIdentity(), config.SelfRepair)
	if err != nil {
		return nil, err
	}
	n.setID(opened.Identity.Node)
	c := &n.config
	hello := wire.Hello{
		Life: n.life, Peer: c.AdvertisePeer, HTTP: c.AdvertiseHTTP, RESP: c.AdvertiseRESP,
		Sentinel: c.AdvertiseSentinel, StartedMs: uint64(time.Now().UnixMilli()),
		Knows: cmp.Or(c.MaxClusterVersion, api.ClusterVersion), Service: c.Service, Name: c.Name,
	}
	hello.NonVoter = c.NonVoter
	if c.HoldUpgrades {
		hello.Features |= wire.FeatureHold
	}
	if c.Waits {
		hello.Features |= wire.FeatureWaiting
	}
	var formerBackup string
	id := &opened.Identity
	if c.FindBackup != nil && id.Cluster == "" && id.Origin.IsZero() {
		formerBackup = c.FindBackup()
	}
	n.membership = membership.New(opened, membership.Config{
		Hello: hello, Random: rand.Uint32(),
		Cluster: c.Cluster, Join: c.Join, Hints: c.Hints, ElectionMs: ms(c.Election),
		HasPosition: c.HasPosition, AddressSource: c.AddressSource, IsExposed: c.isExposed(),
		FormerBackup: formerBackup,
	})
	peers, err := transport.Start(transport.Config{
		Listen: c.PeerListen, Listener: transport.AdaptListener(c.PeerListener),
		Dial: transport.AdaptDial(c.Dial), AnswerTimeout: c.answerTimeout(), Hello: n.hello,
		Accept: n.accept, Join: n.serveJoin, MaxFrameBytes: maxFrameBytes, Logger: n.config.Logger,
		Missed: n.missed, CalledFrom: n.calledFrom, Security: n.config.PeerSecurity, Borrow: n.borrow,
		Reached: n.reached, Routes: n.routes, Election: c.Election, Misdirected: n.misdirected,
	}, n)
	if err != nil {
		return nil, err
	}
	// It has been calling n's methods since it listens: what they decided is carried out now.
	// That includes a joiner's first request, which does not wait for Load.
	n.withMembership(func(*membership.Membership) { n.peers = peers })
	return n, nil
}

// TryPeer opens a trial connection to a peer address, and returns the error of its handshakes.
func (n *Node) TryPeer(ctx context.Context, address string) error {
	_, err := n.peers.WhoIs(ctx, address)
	return err
}

// ID returns the node's ID. If Config.ID is 0, it is the ID in the data directory, or 0 until a
// cluster has assigned one.
func (n *Node) ID() uint64 { return n.id.Load() }

// setID passes on the ID that a node without one has found in its identity. After open, the caller
// holds mu.
func (n *Node) setID(id uint64) {
	if n.id.Swap(id) == id {
		return
	}
	if n.peers != nil {
		n.peers.SetNode(id)
	}
	if n.faults != nil {
		n.faults.SetNode(id)
	}
	if observe := n.config.ObserveID; observe != nil {
		observe(id)
	}
}

// now is the node's monotonic clock in ms.
func (n *Node) now() uint64 { return ms(time.Since(n.started)) }

// fail ends the node. Done says so to its process, and broken connections to its peers.
func (n *Node) fail(err error) {
	n.config.Logger.Error("stopping the node after a fatal error", "cause", err)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil || n.closed {
		return
	}
	n.err = err
	close(n.done)
	// Close waits for the methods of n, and one of them may be what failed.
	n.aside.Go(n.peers.Close)
}

// Done is closed when the node stopped by itself; Err says why.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err is why the node stopped by itself, nil while it runs.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.err
}

// Close refuses new requests, waits until those under way are answered or ctx ends, and stops.
// Whoever still waits is told what is known. The error is ctx's, if it cut the wait short.
func (n *Node) Close(ctx context.Context) error {
	n.mu.Lock()
	select {
	case <-n.closing:
		n.mu.Unlock()
		return errors.New("the node is already closed")
	default:
	}
	close(n.closing)
	m := n.member
	n.mu.Unlock()
	var cut error
	if m != nil {
		n.inbox.put(func(p *host.Events) { p.Drain = true })
		defer time.AfterFunc(awaitDrainTimeout, m.cancelAwaiting).Stop()
		select {
		case <-m.drained:
		case <-m.ended:
		case <-ctx.Done():
			cut = ctx.Err()
		}
	}
	n.release()
	return cut
}

// release ends everything that runs, whatever part of it was started.
func (n *Node) release() {
	close(n.ending)
	if n.faults != nil {
		n.faults.Close() // a write may hang
	}
	n.mu.Lock()
	n.closed = true // nothing is started any more
	peers := n.peers
	n.mu.Unlock()
	if peers != nil {
		peers.Close()
	}
	n.aside.Wait()
	if m := n.joined(); m != nil {
		m.close()
		return
	}
	n.unlock()
}

// joined is this node as a member; nil: it is none yet.
func (n *Node) joined() *member { return n.active.Load() }
