package node

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// Status returns the status once this node has applied an index; an error if ctx ends before.
func (n *Node) Status(ctx context.Context, applied uint64) (api.Status, error) {
	s := n.status()
	if s.Applied >= applied {
		return s, nil
	}
	select {
	case <-n.opened:
	case <-n.closing:
	case <-ctx.Done():
	}
	// An empty read serves as a barrier: the applier answers it after it has applied the index.
	n.Query(ctx, nil, api.ReadOptions{
		Kind: api.RequestQuery, Consistency: api.Stale, MinIndex: applied,
	})
	if s = n.status(); s.Applied >= applied {
		return s, nil
	}
	return s, fmt.Errorf("node %d has applied the log only up to index %d, but index %d was requested",
		n.ID(), s.Applied,
		applied)
}

func (n *Node) status() api.Status {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.hostStatus()
	if s.Health != api.HealthOK && n.peers != nil {
		for _, mismatch := range n.peers.Mismatches() {
			s.Reason = strings.TrimSuffix(s.Reason, ".") + "; " + mismatch
		}
	}
	if n.peers != nil && !n.closed {
		if err := n.peers.AcceptError(); err != nil {
			s.Warn(warning.PeerListenerFailing, "this node cannot accept connections from its peers: "+
				err.Error()+". The existing connections go on, but a peer that restarts cannot reach "+
				"this node. Fix the cause, or restart the node with a working listener")
		}
	}
	return s
}

// hostStatus returns the status as package host judges it. The caller holds mu.
func (n *Node) hostStatus() api.Status {
	c := n.member
	var s raft.Status
	if c != nil {
		s = c.seen.Load().status
	}
	if n.closed { // the loop's last status may be that of a leader
		s.Role = raft.Follower
		s.Leader = 0
		s.Progress = nil
	}
	v := n.membership.View(n.now(), s)
	v.Stopped = n.err
	v.Closed = n.closed
	v.Self.Version, v.Self.Engine = n.config.Version, n.config.Engine.Name
	v.Self.Settings, v.Self.Flags, v.Self.UptimeMs = n.config.Settings, n.config.Flags, n.now()
	if c == nil {
		v.Forming = cmp.Or(n.membership.Obstacle(), n.loading.String())
		return v.Status()
	}
	seen := c.seen.Load()
	v.Applied, v.Heap = c.applied()
	v.StaleMs = seen.staleMsAt(n.now() + ms(n.config.Suspended()))
	v.Applied.Diverged = v.Applied.Diverged || seen.diverged
	v.LagMs, v.Self.LeaderServes, v.Skew = seen.lagMs, seen.serves, seen.skew
	v.NonVoters = seen.nonVoters
	v.Voters = seen.voters
	v.Outrun = seen.outrun
	v.Floor = seen.floor
	v.FullLearners = seen.fullLearners
	v.Restoring = c.applier.restoring.Load()
	v.StopWait = seen.stopWait
	space := c.diskSpace()
	v.Disk = health.Disk{
		Name: n.config.Dir, Space: space.Left(), Full: space.Full(), LogBytes: c.store.Bytes(),
		StalledMs: c.writer.stalledMs(), TimeoutMs: ms(n.config.DiskTimeout),
	}
	missing := c.missing.Load()
	if missing != nil {
		v.Disk.Space = api.SpaceNone
	}
	status := v.Status()
	if missing != nil {
		status.Warn(warning.FilesMissing, missing.warning())
		if status.Health == api.HealthDiskFull {
			status.Reason = missing.reason()
		}
	}
	if message := c.scrubWarning.Load(); message != nil && *message != "" {
		status.Warn(warning.DirectoryDamaged, *message)
	}
	c.applier.encoder.addWarning(&status, n.now())
	return status
}

// LeaderChanges returns the number of terms in which the node has known a leader since it started.
func (n *Node) LeaderChanges() uint64 { return n.leaderChanges.Load() }

// FailedHandshakes returns how many connections to the peer port had no valid handshake.
func (n *Node) FailedHandshakes() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.peers == nil {
		return 0
	}
	return n.peers.Stats().FailedHandshakes
}

// DiskFree returns the free bytes on the disk of the data directory, or -1 if they are unknown.
func (n *Node) DiskFree() int64 {
	free, err := n.dir.Free()
	if err != nil || free == math.MaxInt64 {
		return -1
	}
	return free
}

func ms(d time.Duration) uint64 { return uint64(d.Milliseconds()) }
