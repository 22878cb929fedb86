package node_test

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// startNonVoter starts a non-voter behind a link that carries 16 KiB a second. That is enough to
// keep a snapshot transfer from timing out. Calling speedUp removes the limit.
func (x *trio) startNonVoter(id uint64) (dir string, speedUp func()) {
	x.t.Helper()
	listener := x.network.Listen(pipenet.NewAddress())
	link := newLine(x.t, x.network, listener.Addr().String())
	limit := int64(1 << 20)
	link.hold(limit)
	fast := make(chan struct{})
	var pacing sync.WaitGroup
	pacing.Go(func() {
		for {
			select {
			case <-fast:
				link.hold(-1)
				return
			case <-time.After(time.Second):
				limit += 16 << 10
				link.hold(limit)
			}
		}
	})
	speedUp = sync.OnceFunc(func() { close(fast) })
	x.t.Cleanup(pacing.Wait)
	x.t.Cleanup(speedUp)

	dir = filepath.Join(x.t.TempDir(), "data")
	n, err := node.Start(node.Config{
		ID: id, Join: []string{x.Members[x.Leader()-1].Peer}, NonVoter: true, Dir: dir,
		PeerListener: listener, Dial: x.network.Dial, AdvertisePeer: link.listener.Addr().String(),
		Heartbeat: 20 * time.Millisecond, Election: 300 * time.Millisecond,
		SegmentBytes: localcluster.SegmentBytes,
		Machine:      func() statemachine.Machine { return store.New() },
		Logger:       x.log.logger().With("node", id),
	})
	if err != nil {
		x.t.Fatal(err)
	}
	x.t.Cleanup(func() { node.Kill(n) })
	return dir, speedUp
}

// TestNonVoterTransferGivesWay: a voter gets its snapshot while two slow non-voters are receiving
// theirs, and they catch up afterwards.
func TestNonVoterTransferGivesWay(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		x := newTrioOn(t, pipenet.New(), "")
		leader := x.Leader()
		away, _ := x.others(leader)
		poll.Eventually(t, "the cluster admits non-voters", func() bool {
			return x.Status(leader).ClusterVersion >= api.NonVotersSince
		})
		x.Converge()
		last := x.Status(away).Applied
		x.Stop(away)
		for range 6 {
			x.must(leader, push("large", strings.Repeat("v", 1<<20)))
		}
		x.churn(leader, x.Status(leader).Applied, 0)
		dir4, speedUp4 := x.startNonVoter(4)
		dir5, speedUp5 := x.startNonVoter(5)
		poll.Eventually(t, "both non-voters have part of a snapshot", func() bool {
			return hasPart(t, dir4) && hasPart(t, dir5)
		})

		x.Start(away)
		poll.Eventually(t, "the voter has restored a snapshot", func() bool {
			return x.Status(away).Applied > last
		})
		poll.Eventually(t, "the leader logs the pause", func() bool {
			return x.log.has("paused a snapshot transfer", leader)
		})
		speedUp4()
		speedUp5()
		x.restored(4)
		x.restored(5)
	})
}
