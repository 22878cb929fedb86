package node

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	// Other tests of this package start processes, from a goroutine that stays for that.
	const starter = "github.com/drystone-store/drystone/internal/base/process.runThread"
	slow.Overlap()
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction(starter))
}

// patience is how long a test waits for what must come; it bounds failures only.
const patience = time.Minute

// election is the election timeout of clusters in virtual time. Nodes do not wait for it to replace
// a leader whose connections have closed.
const election = 600 * time.Millisecond

// StableElection is the election timeout of clusters in real time. It is long enough that a busy
// machine does not depose a leader.
const StableElection = 5 * time.Second

// sentInTime returns the answer to a request that was sent to the log before its time was up. On a
// busy machine that takes more than one try.
func sentInTime(t *testing.T, n *Node, text string) (r api.Result, id string) {
	t.Helper()
	poll.Eventually(t, "a request is sent in time", func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		r, id = n.Do(ctx, request(text))
		return r.Outcome != api.NotApplied
	})
	return r, id
}

// tape is a machine that keeps every command it was given.
type tape struct {
	commands []string
	held     chan struct{} // the query "hold" waits for it; nil: it does not
	asked    chan struct{} // gets a word when "hold" begins
}

func (m *tape) Apply(_ *statemachine.Context, command []byte) statemachine.Outcome {
	if string(command) == "panic" {
		panic("as it was told")
	}
	m.commands = append(m.commands, string(command))
	return statemachine.Outcome{Reply: strconv.AppendInt(nil, int64(len(m.commands)), 10)}
}

func (m *tape) Query(_ *statemachine.Context, q []byte) statemachine.Outcome {
	if string(q) == "hold" && m.held != nil {
		m.asked <- struct{}{}
		<-m.held
	}
	return statemachine.Outcome{Reply: []byte(strings.Join(m.commands, " "))}
}

func (m *tape) Snapshot() io.WriterTo {
	return bytes.NewReader([]byte(strings.Join(m.commands, "\n")))
}

func (m *tape) Traits() statemachine.Traits { return statemachine.Traits{} }

func (m *tape) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	m.commands = nil
	if len(b) > 0 {
		m.commands = strings.Split(string(b), "\n")
	}
	return err
}

// cluster is a cluster of bare nodes. Its Stop does not wait for requests in flight.
type cluster struct {
	*localcluster.Cluster[*Node]
	t       testing.TB
	network *pipenet.Network        // nil if the nodes use TCP
	configs map[uint64]Config       // a test may change a node's configuration before it starts the node
	mems    map[uint64]*simdisk.Mem // a node without an entry here uses a real disk
}

// newCluster returns a cluster for localcluster.InBubble, in which no node runs yet.
func newCluster(t testing.TB, size int) *cluster { return newClusterOn(t, size, pipenet.New()) }

// newTCPCluster is like newCluster, for a test that needs sockets and therefore real time.
func newTCPCluster(t testing.TB, size int) *cluster { return newClusterOn(t, size, nil) }

func newClusterOn(t testing.TB, size int, network *pipenet.Network) *cluster {
	c := &cluster{t: t, network: network, configs: map[uint64]Config{}, mems: map[uint64]*simdisk.Mem{}}
	c.Cluster = localcluster.New(t, size, localcluster.Driver[*Node]{
		Start: c.startNode, Stop: Kill, Status: (*Node).status, OnPipes: network != nil,
	})
	for _, m := range c.Members {
		config := Config{
			ID: m.ID, Cluster: m.Peers, Dir: m.Dir, PeerListener: c.listen(m.Peer),
			Heartbeat: 20 * time.Millisecond, Election: StableElection,
			SegmentBytes: localcluster.SegmentBytes,
			Machine:      func() statemachine.Machine { return &tape{} },
			Logger:       slog.New(slog.NewTextHandler(testWriter{t}, nil)),
		}
		if network != nil {
			config.Dial = network.Dial
			config.Election = election
		}
		c.configs[m.ID] = config
	}
	t.Cleanup(c.StopAll) // before the listeners close
	return c
}

// listen returns a listener on the cluster's network.
func (c *cluster) listen(address string) net.Listener {
	c.t.Helper()
	if c.network != nil {
		return c.network.Listen(address)
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { listener.Close() })
	return listener
}

type testWriter struct{ t testing.TB }

func (w testWriter) Write(b []byte) (int, error) {
	w.t.Logf("%s", bytes.TrimSpace(b))
	return len(b), nil
}

// startNode starts a node. The first start consumes the node's listener, and a restart listens on
// the same address again.
func (c *cluster) startNode(m localcluster.Member) (*Node, error) {
	config := c.configs[m.ID]
	if config.PeerListener != nil {
		next := config
		next.PeerListen = config.PeerListener.Addr().String()
		next.PeerListener = nil
		c.configs[m.ID] = next
	} else if c.network != nil {
		config.PeerListener = c.listen(config.PeerListen)
	}
	if mem := c.mems[m.ID]; mem != nil {
		return startOn(c.t, mem, config), nil
	}
	return Start(config)
}

// Kill closes a node without waiting for requests in flight.
func Kill(n *Node) { n.Close(ended()) }

// shutDown closes a node gracefully.
func (c *cluster) shutDown(id uint64) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := c.Nodes[id].Close(ctx); err != nil {
		c.t.Fatalf("close of node %d: %v", id, err)
	}
	delete(c.Nodes, id)
}

// ended is a context that has ended.
func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// forward is a batch as a peer sends it.
func forward(batch []byte) []wire.Message {
	return []wire.Message{{Peer: api.Forward{Batch: batch}}}
}

func request(command string) api.Request {
	return api.Request{Command: []byte(command)}
}

// do has a command applied. It takes at least a millisecond, so that a loop of calls lets virtual
// time advance even in a cluster of one.
func do(t testing.TB, n *Node, command string) api.Result {
	t.Helper()
	time.Sleep(time.Millisecond)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r, id := n.Do(ctx, request(command))
	if r.Outcome != api.Applied || id == "" {
		t.Fatalf("do %q: %+v, request %q", command, r, id)
	}
	return r
}

// tapeOf reads, linearizably, what a node has applied.
func tapeOf(t testing.TB, n *Node) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r := n.Query(ctx, nil, api.ReadOptions{})
	if r.Code != "" {
		t.Fatalf("read: %+v", r)
	}
	return string(r.Reply)
}

// alone starts a cluster of one on a disk in memory. It opens no socket.
func alone(t testing.TB, mem *simdisk.Mem, change ...func(*Config)) *Node {
	t.Helper()
	network := pipenet.New()
	config := Config{
		ID: 1, PeerListener: network.Listen("alone"), Dial: network.Dial,
		Heartbeat: 20 * time.Millisecond, Election: 100 * time.Millisecond,
		SegmentBytes: localcluster.SegmentBytes,
		Machine:      func() statemachine.Machine { return &tape{} },
		Logger:       slog.New(slog.NewTextHandler(testWriter{t}, nil)),
	}
	for _, f := range change {
		f(&config)
	}
	n := startOn(t, mem, config)
	t.Cleanup(func() { n.Close(ended()) })
	return n
}

// startOn starts a node on a disk in memory.
func startOn(t testing.TB, mem *simdisk.Mem, config Config) *Node {
	t.Helper()
	if err := config.setDefaults(); err != nil {
		t.Fatal(err)
	}
	n, err := load(open(config, mem.Dir(), func() {}))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Start starts a node as a process does.
func Start(config Config) (*Node, error) { return load(Open(config)) }

func load(n *Node, err error) (*Node, error) {
	if err != nil {
		return nil, err
	}
	if err := n.Load(); err != nil {
		n.Close(ended())
		return nil, err
	}
	return n, nil
}

// leads waits until a node leads.
func leads(t testing.TB, n *Node) {
	t.Helper()
	poll.Eventually(t, "the node leads", func() bool {
		s := n.status()
		return s.Role == "leader" && s.Applied > 0
	})
}
