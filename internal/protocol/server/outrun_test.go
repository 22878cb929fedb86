package server

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// loadTime is how long a slowLoader takes to load a snapshot. It is above the apply timeout.
const loadTime = 8 * time.Second

// slowLoader is a store that loads a snapshot as slowly as if its state were large.
type slowLoader struct {
	statemachine.Machine
	loads *atomic.Int32
}

func (m slowLoader) Restore(r io.Reader) error {
	m.loads.Add(1)
	time.Sleep(loadTime)
	return m.Machine.Restore(r)
}

// slowCluster has three slowLoaders with 6 MiB of memory each, in virtual time.
type slowCluster struct {
	*localcluster.Cluster[*Server]
	logs     [4]warningtest.Log // by ID
	loads    atomic.Int32
	leader   watched
	follower uint64
}

func startSlowCluster(t *testing.T, trailingBytes int64) *slowCluster {
	c, network := &slowCluster{}, pipenet.New()
	c.Cluster = localcluster.New(t, 3, localcluster.Driver[*Server]{
		OnPipes: true,
		Start: func(m localcluster.Member) (*Server, error) {
			return Start(Config{Node: node.Config{
				ID: m.ID, Cluster: m.Peers, Dir: m.Dir, PeerListen: m.Peer,
				PeerListener: network.Listen(m.Peer), Dial: network.Dial,
				Logger: c.logs[m.ID].Logger(), UnsafeNoFsync: true, ApplyTimeout: 2 * time.Second,
				MemoryBytes: 6 << 20, SegmentBytes: 1 << 20, SnapshotBytes: 256 << 10,
				TrailingBytes: trailingBytes,
				Machine:       func() statemachine.Machine { return slowLoader{store.New(), &c.loads} },
			}, Application: storeapi.Application, Routes: storehttp.Routes})
		},
		Stop: func(s *Server) { s.Close(t.Context()) },
		Status: func(s *Server) api.Status {
			status, _ := s.Node().Status(t.Context(), 0)
			return status
		},
	})
	c.StartAll()
	c.AwaitVersion(api.ClusterVersion)
	c.follower = c.Follower()
	handler := c.Node(c.Leader()).Handler()
	c.leader = watched{warningtest.InProcess(handler, "", &c.logs[c.Leader()]), t, handler}
	return c
}

// write writes about 600 KiB a second, so 5 MiB during a load.
func (c *slowCluster) write(duration time.Duration) {
	value := strings.Repeat("x", 64<<10)
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if code := c.leader.send("PUT", "/v1/kv/k", "", value); code >= 300 {
			c.leader.t.Fatalf("a write has the status %d", code)
		}
	}
}

// restartFollower keeps the follower down while writes go on.
func (c *slowCluster) restartFollower(downtime time.Duration) {
	c.Stop(c.follower)
	c.write(downtime)
	c.Start(c.follower)
}

// expectNoWarning checks that the follower catches up, with so many snapshots and no warning.
func (c *slowCluster) expectNoWarning(t *testing.T, snapshots int) {
	t.Helper()
	c.Converge()
	log := c.leader.Log()
	if strings.Contains(log, string(warning.RepeatedSnapshots)) ||
		strings.Count(log, "sent a snapshot") < snapshots {
		t.Errorf("want at least %d snapshots and no warning:\n%s", snapshots, log)
	}
}

func TestOutrunFollowerIsAWarning(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := startSlowCluster(t, 64<<10)
		c.restartFollower(2 * time.Second)
		c.write(loadTime + loadTime/2)
		message := warningtest.Expect(t, warning.RepeatedSnapshots, c.leader.Node)
		wantText(t, message, "Pause or slow the writes")
		wantText(t, c.Status(c.follower).Reason, "loading a snapshot")
		wantText(t, c.logs[c.follower].String(), "because it is loading a snapshot")
		if text := c.Status(c.follower).Reason; strings.Contains(text, "restart") {
			t.Errorf("the follower advises a restart: %s", text)
		}
		for range 2 * loadTime / time.Second {
			c.write(time.Second)
			wantText(t, c.leader.Get("/v1/status"), string(warning.RepeatedSnapshots))
		}
		time.Sleep(time.Duration(c.loads.Load()+2) * 4 * loadTime)
		c.Converge()
		warningtest.ExpectGone(t, warning.RepeatedSnapshots, c.leader.Node)
	})
}

func TestOutrunIsPreventedByTrailingBytes(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := startSlowCluster(t, 6<<20)
		c.restartFollower(12 * time.Second)
		c.write(3 * loadTime)
		c.expectNoWarning(t, 1)
		if loads := c.loads.Load(); loads != 1 {
			t.Errorf("the follower has loaded %d snapshots", loads)
		}
	})
}

func TestOutrunIgnoresSeparateOutages(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := startSlowCluster(t, 64<<10)
		for range 3 {
			c.restartFollower(2 * time.Second)
			time.Sleep(3 * loadTime)
		}
		c.expectNoWarning(t, 3)
	})
}
