package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// trio is a cluster of three nodes whose links a test can block.
type trio struct {
	*localcluster.Cluster[*node.Node]
	t       *testing.T
	network *pipenet.Network    // nil if the nodes use TCP
	lines   map[[2]uint64]*line // by sender and receiver
	log     syncWriter
}

// newTrio returns a trio for localcluster.InBubble.
func newTrio(t *testing.T) *trio {
	network := pipenet.New()
	// A node that cannot connect tries the address that its peer advertises. Nothing responds at that
	// address, so that a node cannot bypass a blocked link.
	return newTrioOn(t, network, newLine(t, network, "").listener.Addr().String())
}

// newTrioOn returns a trio whose nodes advertise an address; if that is "", their own. Without a
// network the nodes use TCP, have no links to block, and keep their first leader.
func newTrioOn(t *testing.T, network *pipenet.Network, address string) *trio {
	x := &trio{t: t, network: network, lines: map[[2]uint64]*line{}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(x.log.String())
		}
	})
	driver := localcluster.Driver[*node.Node]{
		Start: func(m localcluster.Member) (*node.Node, error) {
			config := node.Config{
				ID: m.ID, Cluster: m.Peers, Dir: m.Dir, PeerListen: m.Peer, AdvertisePeer: address,
				Heartbeat: 20 * time.Millisecond, Election: node.StableElection,
				SegmentBytes: 64 << 10, TrailingBytes: 4 << 10, SnapshotBytes: 64 << 10,
				SnapshotCount: 100, Machine: func() statemachine.Machine { return store.New() },
				Logger: x.log.logger().With("node", m.ID),
			}
			if network != nil {
				config.PeerListener = network.Listen(m.Peer)
				config.Dial = network.Dial
				config.Election = 300 * time.Millisecond
			}
			return node.Start(config)
		},
		Stop: node.Kill,
		Status: func(n *node.Node) api.Status {
			s, err := n.Status(context.Background(), 0)
			if err := errors.Join(err, n.Err()); err != nil {
				t.Fatalf("node %d has failed: %v", s.NodeID, err)
			}
			return s
		},
	}
	if network != nil {
		driver.OnPipes = true
		driver.Proxy = func(from, to uint64, target string) string {
			l := newLine(t, network, target)
			x.lines[[2]uint64{from, to}] = l
			return l.listener.Addr().String()
		}
	}
	x.Cluster = localcluster.New(t, 3, driver)
	x.StartAll()
	return x
}

func (x *trio) dir(id uint64) string { return x.Members[id-1].Dir }

func do(ctx context.Context, n *node.Node, c native.Command) (api.Result, execution.Reply) {
	r, _ := n.Do(ctx, api.Request{Command: native.EncodeCommand(nil, c)})
	reply, err := execution.DecodeReply(r.Reply)
	if r.Outcome == api.Applied && err != nil {
		panic(err)
	}
	return r, reply
}

func push(stack, value string) native.Command {
	return native.Push{Stack: stack, Values: [][]byte{[]byte(value)}}
}

func (x *trio) must(i uint64, c native.Command) {
	x.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if r, _ := do(ctx, x.Nodes[i], c); r.Outcome != api.Applied {
		x.t.Fatalf("%#v: %+v", c, r)
	}
}

// churn goes on until a leader has taken so many more snapshots and forgotten what another lacks.
func (x *trio) churn(leader, last uint64, snapshots int) {
	x.t.Helper()
	var wait sync.WaitGroup
	defer wait.Wait()
	stop := make(chan struct{})
	defer close(stop)
	for c := range 4 {
		wait.Go(func() {
			stack := fmt.Sprint("churn-", c)
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				var command native.Command = native.Pop{Stack: stack, Count: 1}
				if i%2 == 0 {
					command = push(stack, strings.Repeat("x", 2000))
				}
				r, _ := do(ctx, x.Nodes[leader], command)
				cancel()
				if r.Outcome != api.Applied {
					x.t.Errorf("%+v", r)
					return
				}
			}
		})
	}
	at := x.Status(leader).SnapshotIndex
	poll.Eventually(x.t, "a log that has forgotten", func() bool {
		s := x.Status(leader)
		if s.SnapshotIndex != at {
			at = s.SnapshotIndex
			snapshots--
		}
		return snapshots <= 0 && s.FirstIndex > last+1
	})
}

func (x *trio) others(leader uint64) (a, b uint64) { return leader%3 + 1, (leader+1)%3 + 1 }

// TestCatchUpBySnapshot: who was away for ten snapshots gets one, and keeps it over a restart.
func TestCatchUpBySnapshot(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		x := newTrio(t)
		leader := x.Leader()
		away, _ := x.others(leader)
		for i := range 20 {
			x.must(leader, push("kept", fmt.Sprint(i)))
		}
		x.Converge()
		last := x.Status(away).LastIndex
		x.Stop(away)
		x.churn(leader, last, 10)
		x.Start(away)
		x.Converge()
		x.restored(away)
		x.Stop(away)
		x.Start(away)
		x.Converge()
	})
}

// TestWaiterAnsweredByASnapshot: the result of a request comes to its node only within a snapshot.
func TestWaiterAnsweredByASnapshot(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		x := newTrio(t)
		leader := x.Leader()
		away, other := x.others(leader)
		x.must(away, push("before", "1"))
		x.Converge()
		// Nothing reaches the node any more; what it says still goes out.
		into := []*line{x.lines[[2]uint64{leader, away}], x.lines[[2]uint64{other, away}]}
		for _, l := range into {
			l.hold(0)
		}
		type outcome struct {
			result api.Result
			reply  execution.Reply
		}
		answered := make(chan outcome, 1)
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), 25*time.Second)
			defer cancel()
			result, reply := do(ctx, x.Nodes[away], push("asked", "1"))
			answered <- outcome{result, reply}
		}()
		poll.Eventually(t, "the request is applied elsewhere", func() bool {
			return size(t, x.Nodes[leader], "asked") == 1
		})
		x.churn(leader, x.Status(away).LastIndex, 3)
		select {
		case o := <-answered:
			t.Fatalf("answered from nowhere: %+v", o)
		default:
		}
		for _, l := range into {
			l.clear(-1)
		}
		o := <-answered
		if o.result.Outcome != api.Applied || o.reply.Size != 1 {
			t.Errorf("%+v, %+v", o.result, o.reply)
		}
		x.Converge()
		x.restored(away)
		if n := size(t, x.Nodes[leader], "asked"); n != 1 {
			t.Errorf("pushed %d times", n)
		}
	})
}

func size(t *testing.T, n *node.Node, stack string) uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r := n.Query(ctx, native.EncodeQuery(nil, native.GetStack{Stack: stack}), api.ReadOptions{})
	reply, err := execution.DecodeReply(r.Reply)
	if r.Code != "" || err != nil {
		t.Fatalf("%+v, %v", r, err)
	}
	return reply.Size
}

// TestSlowReceiver: while one peer takes nothing of its snapshot, it keeps its leader, the others
// go on, and the leader retains the log behind it; when the line is free again it gets there.
func TestSlowReceiver(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		x := newTrio(t)
		leader := x.Leader()
		away, _ := x.others(leader)
		x.must(leader, push("large", "v")) // behind all that a first leader has to say
		x.Converge()
		last := x.Status(away).Applied
		x.Stop(away)
		for range 8 {
			x.must(leader, push("large", strings.Repeat("v", 1<<20)))
		}
		x.churn(leader, last, 0)
		way := x.lines[[2]uint64{leader, away}]
		way.hold(2 << 20)
		x.Start(away)
		poll.Eventually(t, "part of the snapshot", func() bool { return hasPart(t, x.dir(away)) })
		before, term := x.Status(leader), x.Status(away).Term
		for x.Status(leader).SnapshotIndex == before.SnapshotIndex {
			x.must(leader, push("more", strings.Repeat("v", 1<<20)))
		}
		if first := x.Status(leader).FirstIndex; first > before.SnapshotIndex+1 {
			t.Errorf("the log begins at %d, behind the snapshot of %d", first, before.SnapshotIndex)
		}
		s := x.Status(away)
		if s.LeaderID != leader || s.Term != term || s.Applied > last {
			t.Errorf("behind a slow snapshot: %+v", s)
		}
		way.hold(-1)
		x.Converge()
	})
}

// TestSenderEndsHalfWay: the next leader sees to a peer that its leader left with half a snapshot.
func TestSenderEndsHalfWay(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		x := newTrio(t)
		leader := x.Leader()
		away, _ := x.others(leader)
		x.Converge()
		last := x.Status(away).Applied
		x.Stop(away)
		for range 8 {
			x.must(leader, push("large", strings.Repeat("v", 1<<20)))
		}
		x.churn(leader, last, 0)
		x.lines[[2]uint64{leader, away}].hold(2 << 20)
		x.Start(away)
		poll.Eventually(t, "part of the snapshot", func() bool { return hasPart(t, x.dir(away)) })
		x.Stop(leader)
		x.Leader()
		poll.Eventually(t, "the snapshot of the next leader", func() bool {
			return x.Status(away).Applied > last
		})
		x.Start(leader)
		x.Converge()
	})
}

// TestDamagedSnapshotIsReplaced: what a leader's disk lost of its snapshot is found out by who gets
// it; the leader takes another, of its state, which is whole.
//
// The test runs in real time, because pacedSnapshot pauses in proportion to its work, and work
// takes no virtual time. It also sends large snapshots over TCP.
func TestDamagedSnapshotIsReplaced(t *testing.T) {
	t.Parallel()
	x := newTrioOn(t, nil, "")
	leader := x.Leader()
	away, _ := x.others(leader)
	x.Converge()
	last := x.Status(away).Applied
	x.Stop(away)
	for range 4 {
		x.must(leader, push("large", strings.Repeat("v", 1<<20)))
	}
	x.churn(leader, last, 0)
	var files []string
	poll.Eventually(t, "whole snapshots alone", func() bool {
		var err error
		files, err = filepath.Glob(filepath.Join(x.dir(leader), "snap-*"))
		if err != nil || len(files) == 0 {
			t.Fatal(files, err)
		}
		return !slices.ContainsFunc(files, func(f string) bool { return filepath.Ext(f) == ".tmp" })
	})
	for _, name := range files {
		flip(t, name, 1<<19)
	}
	x.Start(away)
	x.Converge()
	x.restored(away)
	if !x.log.has("taking a new one", leader) {
		t.Error(x.log.String())
	}
}

// restored waits until a node says that it restored a snapshot: its state is there a moment before.
func (x *trio) restored(node uint64) {
	x.t.Helper()
	poll.Eventually(x.t, "a snapshot is restored", func() bool {
		return x.log.has("restored a snapshot", node)
	})
}

func flip(t *testing.T, name string, at int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}

func hasPart(t *testing.T, dir string) bool {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		info, err := f.Info()
		if strings.HasSuffix(f.Name(), ".part") && err == nil && info.Size() > 0 {
			return true
		}
	}
	return false
}
