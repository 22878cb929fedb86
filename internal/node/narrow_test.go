package node

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/etcdraft"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/raft"
)

const (
	narrowRate = 1 << 20 // bytes a second
	largeBytes = 3 << 20 // several election timeouts at that rate
)

// uplink is the link through which all connections of one node send.
type uplink struct {
	dropsLarge atomic.Bool // a connection carries nothing after a write of over 1,400 bytes
	sent       atomic.Int64

	mu   sync.Mutex
	free time.Time
}

// reserve returns how long a write waits for the link, and then takes on it.
func (u *uplink) reserve(bytes int) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	wait := max(0, time.Until(u.free)) + time.Duration(bytes)*time.Second/narrowRate
	u.free = time.Now().Add(wait)
	return wait
}

type narrowConn struct {
	net.Conn
	link      *uplink
	isDropped bool
}

func (c *narrowConn) Write(b []byte) (int, error) {
	c.isDropped = c.isDropped || c.link.dropsLarge.Load() && len(b) > 1400
	if c.isDropped {
		return len(b), nil
	}
	c.link.sent.Add(int64(len(b)))
	time.Sleep(c.link.reserve(len(b)))
	return c.Conn.Write(b)
}

// onNarrowLinks runs a test with a cluster of each engine, whose nodes each have an uplink.
func onNarrowLinks(t *testing.T, test func(*testing.T, *cluster, map[uint64]*uplink)) {
	t.Parallel()
	etcd := replica.EngineKind{
		Name: etcdraft.Name,
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	}
	for _, engine := range []replica.EngineKind{replica.Native, etcd} {
		t.Run(engine.Name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c, links := newCluster(t, 3), map[uint64]*uplink{}
				for id, config := range c.configs {
					link := &uplink{}
					links[id] = link
					config.Engine = engine
					config.Dial = func(ctx context.Context, address string) (net.Conn, error) {
						conn, err := c.network.Dial(ctx, address)
						return &narrowConn{Conn: conn, link: link}, err
					}
					c.configs[id] = config
				}
				c.Start(1, 2, 3)
				c.AwaitVersion(api.ClusterVersion)
				c.connected()
				test(t, c, links)
			})
		})
	}
}

// whileReading runs work, and fails unless the leader stays and some nodes keep answering reads.
func (c *cluster) whileReading(readers []uint64, work func()) {
	c.t.Helper()
	term := c.Status(c.Leader()).Term
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var reading sync.WaitGroup
	for _, id := range readers {
		n := c.Nodes[id]
		reading.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				limit, cancel := context.WithTimeout(context.Background(), 2*election)
				r := n.Query(limit, nil, api.ReadOptions{Kind: api.SettingsQuery})
				cancel()
				if r.Code != "" {
					c.t.Errorf("a read at node %d has failed with %s", id, r.Code)
					return
				}
			}
		})
	}
	work()
	stop()
	reading.Wait()
	c.Converge()
	if now := c.Status(c.Leader()).Term; now != term {
		c.t.Errorf("the term has risen from %d to %d", term, now)
	}
}

// wantCopies checks how often the large command has passed an uplink.
func (u *uplink) wantCopies(t *testing.T, want int64) {
	t.Helper()
	if got := u.sent.Load() / largeBytes; got != want {
		t.Errorf("%d copies of the large command were sent, want %d", got, want)
	}
}

func TestNarrowLinkLargeCommand(t *testing.T) {
	onNarrowLinks(t, func(t *testing.T, c *cluster, links map[uint64]*uplink) {
		leader, follower := c.Leader(), c.Follower()
		c.whileReading([]uint64{1, 2, 3}, func() {
			do(t, c.Nodes[follower], strings.Repeat("x", largeBytes))
		})
		links[follower].wantCopies(t, 1)
		links[leader].wantCopies(t, 2)
	})
}

func TestNarrowLinkCatchUp(t *testing.T) {
	onNarrowLinks(t, func(t *testing.T, c *cluster, links map[uint64]*uplink) {
		leader, away := c.Leader(), c.Follower()
		c.shutDown(away)
		do(t, c.Nodes[leader], strings.Repeat("x", largeBytes))
		c.whileReading([]uint64{leader}, func() {
			c.Start(away)
			c.Converge()
		})
		links[leader].wantCopies(t, 2)
	})
}

func TestNarrowLinkDropsLargePackets(t *testing.T) {
	onNarrowLinks(t, func(t *testing.T, c *cluster, links map[uint64]*uplink) {
		leader, follower := c.Leader(), c.Follower()
		links[leader].dropsLarge.Store(true)
		began := time.Now()
		do(t, c.Nodes[follower], strings.Repeat("x", 2000))
		if took := time.Since(began); took > 3*election {
			t.Errorf("the write took %v", took)
		}
		links[leader].dropsLarge.Store(false)
		poll.Eventually(t, "the former leader has the write", func() bool {
			return c.Status(leader).Applied >= c.Status(follower).Applied
		})
	})
}
