package node

import (
	"context"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// brief is a tape of large commands, which shows how many there are and the last one.
type brief struct{ tape }

func (m *brief) Query(*statemachine.Context, []byte) statemachine.Outcome {
	n := len(m.commands)
	return statemachine.Outcome{Reply: []byte(strconv.Itoa(n) + " " + m.commands[n-1][:1])}
}

// fullCluster is three nodes on small disks in memory, once each has its reserve.
func fullCluster(t *testing.T) *cluster {
	c := newCluster(t, 3)
	for id := range c.configs {
		config := c.configs[id]
		config.Machine = func() statemachine.Machine { return &brief{} }
		config.SegmentBytes, config.SnapshotBytes, config.TrailingBytes = 1<<20, 2<<20, 64<<10
		c.configs[id], c.mems[id] = config, simdisk.NewMem(id)
	}
	c.Start(1, 2, 3)
	do(t, c.Nodes[c.Leader()], "first")
	for _, n := range c.Nodes {
		poll.Eventually(t, "the reserve is there", func() bool {
			return n.joined().store.Room() > 3<<20
		})
	}
	return c
}

func refuses(n *Node) bool {
	r, _ := n.Do(context.Background(), request("refused"))
	return r.Outcome == api.NotApplied && r.Code == api.CodeNoSpace
}

// TestOneFullDisk: a leader whose disk is full hands over and refuses writes. The others go on. It
// falls behind them, and its readers see all the same what was written last.
func TestOneFullDisk(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := fullCluster(t)
		id := c.Leader()
		full := c.Nodes[id]
		c.mems[id].SetQuota(c.mems[id].Used())
		other := c.Nodes[id%3+1]
		value := strings.Repeat("x", 100_000)
		poll.Eventually(t, "the full node falls behind", func() bool {
			do(t, other, value)
			return full.status().Applied+5 < other.status().Applied
		})
		if s := full.status(); s.Health != api.HealthDiskFull || s.LeaderID == id || !refuses(full) {
			t.Errorf("%s: %s; node %d leads", s.Health, s.Reason, s.LeaderID)
		}
		do(t, other, "last")
		if !strings.HasSuffix(tapeOf(t, full), " l") {
			t.Error("the full node does not show what was written last")
		}
		c.mems[id].SetQuota(0)
		poll.Eventually(t, "the node takes writes again", func() bool {
			r, _ := full.Do(context.Background(), request("again"))
			return r.Outcome == api.Applied
		})
		if !strings.HasSuffix(tapeOf(t, other), " a") {
			t.Error("a write that was refused is there")
		}
	})
}

// TestAllDisksFull: every node refuses writes and answers reads, also after a start, for which no
// disk has a byte; and all go on once there is room.
func TestAllDisksFull(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := fullCluster(t)
		for id := range c.Nodes {
			c.mems[id].SetQuota(c.mems[id].Used())
		}
		value := strings.Repeat("x", 100_000)
		leader := c.Nodes[c.Leader()]
		poll.Eventually(t, "the disks are full", func() bool {
			r, _ := leader.Do(context.Background(), request(value))
			return r.Code == api.CodeNoSpace
		})
		for _, n := range c.Nodes { // small ones too: until then some of them are taken
			poll.Eventually(t, "writes are refused", func() bool { return refuses(n) })
		}
		want := tapeOf(t, leader)
		check := func() {
			t.Helper()
			for _, n := range c.Nodes {
				poll.Eventually(t, "writes are refused", func() bool { return refuses(n) })
				if tapeOf(t, n) != want {
					t.Errorf("node %d shows something else", n.config.ID)
				}
			}
		}
		check()
		for id := range c.configs {
			c.Stop(id)
			c.mems[id].SetQuota(c.mems[id].Used())
		}
		c.Start(1, 2, 3)
		c.Leader()
		check()
		for id := range c.Nodes {
			c.mems[id].SetQuota(0)
		}
		for _, n := range c.Nodes {
			poll.Eventually(t, "writes go on", func() bool {
				r, _ := n.Do(context.Background(), request("again"))
				return r.Outcome == api.Applied
			})
		}
	})
}

// TestLargeRequestOnNearlyFullDisks: what exceeds the log's reserve is refused before the log where
// there is no room for it. In the log it would stand before everything else, votes too.
func TestLargeRequestOnNearlyFullDisks(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := fullCluster(t)
		for id := range c.Nodes {
			c.mems[id].SetQuota(c.mems[id].Used() + 3<<20)
		}
		for _, n := range c.Nodes {
			poll.Eventually(t, "the node sees how much room there is", func() bool {
				space := n.joined().diskSpace()
				return space.Left() != api.SpaceEnough
			})
		}
		large := strings.Repeat("x", 4<<20)
		for id, n := range c.Nodes {
			if r, _ := n.Do(context.Background(), request(large)); r.Code != api.CodeNoSpace {
				t.Errorf("node %d, a large request: %+v", id, r)
			}
			do(t, n, "small")
			c.mems[id].SetQuota(0)
		}
		poll.Eventually(t, "large requests are taken again", func() bool {
			r, _ := c.Nodes[1].Do(context.Background(), request(large))
			return r.Outcome == api.Applied
		})
	})
}

// TestNoRoomToCatchUp: a node that was away needs a snapshot, and its disk has room for a part of
// it. It refuses writes, has its readers answered, and catches up once there is room.
func TestNoRoomToCatchUp(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := fullCluster(t)
		id := c.Follower()
		away := c.Nodes[id].status().LastIndex
		c.Stop(id)
		leader := c.Nodes[c.Leader()]
		poll.Eventually(t, "the log has forgotten what it needs", func() bool {
			do(t, leader, strings.Repeat("x", 100_000))
			return leader.status().FirstIndex > away+5
		})
		c.mems[id].SetQuota(c.mems[id].Used() + 500_000)
		c.Start(id)
		n := c.Nodes[id]
		poll.Eventually(t, "it refuses writes", func() bool {
			return n.status().Health == api.HealthDiskFull && refuses(n)
		})
		if want := tapeOf(t, leader); tapeOf(t, n) != want {
			t.Error("its readers do not see what the others have written")
		}
		c.mems[id].SetQuota(0)
		poll.Eventually(t, "it takes writes again", func() bool {
			r, _ := n.Do(context.Background(), request("again"))
			return r.Outcome == api.Applied
		})
	})
}

// TestSmallDiskGetsItsReserveAtOnce: without a reserve, the write that fills a disk has an unknown
// outcome instead of being refused.
func TestSmallDiskGetsItsReserveAtOnce(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := fullCluster(t)
		for quota, want := range map[int64]time.Duration{0: spareDelay, 100 << 20: 0} {
			c.mems[1].SetQuota(quota)
			if got := c.Nodes[1].joined().firstSpareDelay(); got != want {
				t.Errorf("quota %d: the first spare is delayed by %v, want %v", quota, got, want)
			}
		}
	})
}

// TestFullDiskDropsNextSpare: a snapshot exceeds the user's quota, which the free space does not
// show. The node deletes the segment that it keeps for reuse.
func TestFullDiskDropsNextSpare(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := fullCluster(t)
		id := c.Leader()
		hasNextSpare := func() bool {
			return c.mems[id].Content("spare") != nil && c.mems[id].Content("spare.tmp") != nil
		}
		poll.Eventually(t, "the node keeps a released segment", func() bool {
			do(t, c.Nodes[id], strings.Repeat("x", 100_000))
			return hasNextSpare()
		})
		poll.Eventually(t, "the node deletes it", func() bool {
			c.Nodes[id].joined().learnSpace(host.ForSnapshot, disk.Full(syscall.EDQUOT))
			return !hasNextSpare()
		})
	})
}

// clocked answers a query with the time of the read.
type clocked struct{ tape }

func (m *clocked) Query(ctx *statemachine.Context, _ []byte) statemachine.Outcome {
	return statemachine.Outcome{Reply: strconv.AppendUint(nil, ctx.ReadTime, 10)}
}

// TestForwardedReadHasLeadersTime: a follower that is low on space has the leader answer its reads.
// Their time must advance without entries, in the query and in its result.
func TestForwardedReadHasLeadersTime(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id := uint64(1); id <= 3; id++ {
			config := c.configs[id]
			config.Machine = func() statemachine.Machine { return &clocked{} }
			c.configs[id] = config
			c.Start(id)
		}
		n := c.Nodes[c.Follower()]
		poll.Eventually(t, "the cluster has the newest version", func() bool {
			return n.status().ClusterVersion == api.ClusterVersion
		})
		n.inbox.put(func(p *host.Events) { p.Space = api.SpaceLow })
		read := func() api.ReadResult {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			return n.Query(ctx, nil, api.ReadOptions{Timed: true})
		}
		first := read()
		poll.Eventually(t, "the time advances", func() bool {
			r := read()
			return r.LogTime > first.LogTime && string(r.Reply) == strconv.FormatUint(r.LogTime, 10)
		})
	})
}
