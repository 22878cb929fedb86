package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// shipper sends snapshots to peers that need entries this log has forgotten (§7). Nothing waits for
// it. An opened file is sent to its end, also when a newer snapshot has replaced it.
type shipper struct {
	shared[host.Shipper]
	node   *member
	giveUp map[raft.NodeID]context.CancelFunc // those under way; used as the shared part is
}

func (s *shipper) push(fx *host.Effects) {
	if len(fx.Ship) == 0 && fx.CatchingUp == nil {
		return
	}
	s.with(func(h *host.Shipper) {
		if fx.CatchingUp != nil {
			s.closeInBackground(h.SetCatchingUp(*fx.CatchingUp))
		}
		for _, peer := range h.Push(fx) {
			s.giveUp[peer]()
		}
		s.begin(h)
	})
}

// closeInBackground closes snapshots without waiting for the disk, which must free removed files.
func (s *shipper) closeInBackground(snapshots []*storage.Outgoing) {
	for _, o := range snapshots {
		s.node.running.Go(func() { o.Close() })
	}
}

// close closes the pinned snapshots, after all transfers have ended.
func (s *shipper) close() {
	s.with(func(h *host.Shipper) {
		for _, o := range h.SetCatchingUp(nil) {
			o.Close()
		}
	})
}

// open returns the snapshot of the last attempt if the log still continues from it, and otherwise
// the newest.
func (s *shipper) open(ctx context.Context, x raft.SnapshotSend) (*storage.Outgoing, error) {
	var pinned, outdated *storage.Outgoing
	s.with(func(h *host.Shipper) { pinned, outdated = h.Resume(x) })
	if pinned != nil {
		return pinned, nil
	}
	if outdated != nil {
		s.node.config.Logger.Warn("restarting a snapshot transfer with a newer snapshot: the leader "+
			"has compacted the log entries that follow the old one", "peer", x.To)
		outdated.Close()
	}
	if s.node.applier.traits.External != nil {
		return s.export(ctx, x.To)
	}
	return s.node.store.OpenOutgoing()
}

// pin keeps a snapshot for the next attempt, or closes it. After a success the peer may still be
// offered it again, if its answer to InstallSnapshot is slow.
func (s *shipper) pin(to raft.NodeID, o *storage.Outgoing, err error) {
	var refused *transport.ShipError // the peer has dropped its part
	var unreadable *fs.PathError
	pinned := false
	if !errors.As(err, &refused) && !errors.As(err, &unreadable) {
		s.with(func(h *host.Shipper) { pinned = h.Pin(to, o) })
	}
	if !pinned {
		o.Close()
	}
}

// begin cancels the transfers that must give way, and starts those that are due.
func (s *shipper) begin(h *host.Shipper) {
	for _, peer := range h.Preempt(s.node.now()) {
		s.giveUp[peer]()
	}
	for x, more := h.Next(s.node.now()); more; x, more = h.Next(s.node.now()) {
		ctx, cancel := context.WithCancel(s.node.ctx)
		s.giveUp[x.To] = cancel
		s.node.running.Go(func() {
			defer cancel()
			meta, err := s.ship(ctx, x)
			s.end(host.Shipped{To: x.To, Meta: meta, OK: err == nil}, err)
		})
	}
}

func (s *shipper) ship(ctx context.Context, x raft.SnapshotSend) (raft.SnapshotMeta, error) {
	began := time.Now()
	o, err := s.open(ctx, x)
	if err != nil {
		s.replaceDamaged(err)
		return raft.SnapshotMeta{}, err
	}
	defer func() { s.pin(x.To, o, err) }()
	if o.Meta.LastIncludedIndex < x.AtLeast {
		return o.Meta, fmt.Errorf("the latest snapshot is at entry %d, but the follower needs one at "+
			"entry %d or later",
			o.Meta.LastIncludedIndex, x.AtLeast)
	}
	content := &led{Outgoing: o, ctx: ctx, node: s.node, to: x.To, term: x.Term}
	s.node.applier.snapshots.with(func(h *host.Snapshots) {
		content.progress = h.BeginTransfer(s.node.now())
	})
	err = s.node.peers.Ship(ctx, x.To,
		transport.Shipment{Meta: o.Meta, Bytes: o.Bytes, Content: content})
	if refusedAs(err, wire.ShipDamaged) {
		s.replaceDamaged(s.node.store.Verify(o))
	}
	if err == nil {
		s.node.config.Logger.Info("sent a snapshot", "peer", x.To,
			"index", o.Meta.LastIncludedIndex, "bytes", o.Bytes,
			"ms", time.Since(began).Milliseconds())
	}
	return o.Meta, err
}

// refusedAs says whether a peer refused a snapshot for that reason.
func refusedAs(err error, code wire.ShipCode) bool {
	var refused *transport.ShipError
	return errors.As(err, &refused) && refused.Code == code
}

// replaceDamaged has a new snapshot taken when the one on this disk is damaged.
func (s *shipper) replaceDamaged(err error) {
	var damage *disk.DamageError
	if errors.As(err, &damage) {
		s.node.config.Logger.Error("a local snapshot is damaged; taking a new one", "cause", err)
		s.node.applier.snapshots.with((*host.Snapshots).Damaged)
		s.node.applier.wake()
	}
}

// led is the content of a snapshot while its sender leads: after that, the next leader sends one.
type led struct {
	*storage.Outgoing
	ctx  context.Context // of the transfer
	node *member
	to   raft.NodeID
	term raft.Term

	progress host.Transfer
}

// throttle pauses a transfer that is too fast for a busy leader, before it sends more bytes.
func (l *led) throttle(bytes int) {
	for pause := true; pause; {
		l.node.applier.snapshots.with(func(s *host.Snapshots) {
			pause = s.ShouldThrottle(l.node.now(), l.progress)
		})
		if pause {
			time.Sleep(maxSnapshotPause)
		}
	}
	l.progress.Bytes += int64(bytes)
}

func (l *led) ReadAt(b []byte, off int64) (int, error) {
	// A resumed transfer first reads all that the peer has, and would not notice a closed connection.
	if err := l.ctx.Err(); err != nil {
		return 0, err
	}
	if f := l.node.faults; f != nil && f.CutsOff(l.to) {
		return 0, errors.New("the link is cut by an injected fault")
	}
	if l.node.seen.Load().status.Hard.CurrentTerm > l.term {
		return 0, errors.New("the term has changed since this node began to send the snapshot")
	}
	l.throttle(len(b))
	return l.Outgoing.ReadAt(b, off)
}

// end tells the loop how a shipment ended, and begins others, after a pause if this one failed.
func (s *shipper) end(x host.Shipped, err error) {
	if s.node.ctx.Err() != nil {
		return
	}
	var ended host.Ended
	s.with(func(h *host.Shipper) {
		ended = h.End(s.node.now(), x.To, x.OK, refusedAs(err, wire.ShipDiskError))
		if disk.IsFull(err) { // this node's disk, which has no space for an export
			s.closeInBackground(h.ReclaimSpace(x.To))
		}
		s.begin(h)
	})
	if ended.Tell {
		s.node.inbox.put(func(p *host.Events) { p.Shipped = append(p.Shipped, x) })
	}
	if x.OK {
		return
	}
	if ended.GaveWay {
		s.node.config.Logger.Info("paused a snapshot transfer: a voter or a future voter needs a "+
			"snapshot first", "peer", x.To)
		return
	}
	pause := time.Duration(ended.PauseMs) * time.Millisecond
	if n := ended.Failures; n&(n-1) == 0 { // a peer's disk may be full for days
		s.node.config.Logger.Warn("snapshot transfer failed", "peer", x.To, "cause", err,
			"again_in", pause, "failures", n)
	}
	select {
	case <-time.After(pause):
		s.with(s.begin)
	case <-s.node.ctx.Done():
	}
}
