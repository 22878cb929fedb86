package node

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

const (
	// spareDelay keeps the first spare segment, 64 MiB of zeros, out of the way of a start.
	spareDelay = 3 * time.Second
	// spareDelayMinFree is the free space below which the spare is not delayed: the log could fill
	// such a disk during spareDelay, and would then have no reserve.
	spareDelayMinFree = 4 << 30
	// lookPause is how often a node looks how much of the disk others have left.
	lookPause = time.Second
	// fullPause is how often a full disk is tried again.
	fullPause = host.FullPauseMs * time.Millisecond
	// reserveMin and reserveMax bound the log's reserve, which is a segment otherwise: what is under
	// way when the disk fills up has to fit, an entry of the leader's above all.
	reserveMin = 2 << 20
	reserveMax = 8 << 20
)

func (c *Config) reserveBytes() int64 {
	return min(max(c.SegmentBytes, reserveMin), reserveMax)
}

// entryBytes is how much is packed into one entry: always little against the reserve.
func (c *Config) entryBytes() int { return int(min(maxEntryBytes, c.reserveBytes()/4)) }

// keepSpare keeps the log's next segment and its reserve ready. While the disk is full it tries
// again and again, and has snapshots tried again: they free the most.
func (n *member) keepSpare() {
	n.learnSpace(0, nil)
	delay := n.firstSpareDelay()
	next := time.NewTimer(delay)
	defer next.Stop()
	var asked bell // nil until the first spare is due
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-next.C:
		case <-asked:
		}
		err := n.store.Prepare()
		if disk.IsFull(err) {
			if other := n.store.GiveWay(); other != nil {
				n.fail(fmt.Errorf("the disk is full, and shrinking the preallocated log files failed: %w",
					other))
				return
			}
		} else if err != nil {
			n.fail(fmt.Errorf("prepare a log segment: %w", err))
			return
		}
		n.learnSpace(host.ForSpare, err)
		asked = n.spare
		if space := n.diskSpace(); space.Full() {
			if err := n.store.DropNextSpare(); err != nil {
				n.fail(fmt.Errorf("the disk is full, and freeing space failed: %w", err))
				return
			}
			asked = nil
			n.applier.wake()
			next.Reset(fullPause)
		} else {
			next.Reset(lookPause)
		}
	}
}

// firstSpareDelay returns how long after the start the node prepares its first spare and reserve.
func (n *member) firstSpareDelay() time.Duration {
	if n.store.Room() < n.config.reserveBytes() && n.seen.Load().status.Hard.CurrentTerm > 0 {
		return 0 // the last process left no spare: if the disk is full, that must be known at once
	}
	if free, err := n.store.Free(); err == nil && free < spareDelayMinFree {
		return 0
	}
	return spareDelay
}

// learnSpace notes how a use of the disk fared, and how much is free. With no use it only looks.
func (n *member) learnSpace(use host.Use, err error) {
	news := false
	n.space.with(func(s *host.DiskSpace) { news = s.IsNews(n.now(), use, disk.IsFull(err)) })
	if !news {
		return
	}
	free, unknown := n.store.Free()
	if unknown != nil {
		free = math.MaxInt64 // the next write will tell
	}
	lacksInodes := disk.IsFull(err) && n.owned != nil && disk.LacksInodes(n.config.Dir)
	n.space.with(func(s *host.DiskSpace) {
		was, crowded, before := s.Full(), s.Crowded(), s.Left()
		s.Learn(n.now(), use, disk.IsFull(err), free, n.store.Room())
		switch {
		case !was && errors.Is(err, disk.ErrDeleted):
			n.spare.ring()
			n.rewriteDue.ring() // the check of the files logs the cause
		case !was && s.Full() && lacksInodes:
			n.spare.ring()
			n.config.Logger.Error("the disk has no free inodes: this node keeps serving reads, but will "+
				"reject writes when its preallocated log space runs low. Delete other files on that disk, "+
				"however small; `df -i` shows the inodes", "dir", n.config.Dir, "cause", err)
		case !was && s.Full():
			n.spare.ring() // keepSpare tries again from now on
			n.config.Logger.Error("the disk is full: this node keeps serving reads, but will reject "+
				"writes when its preallocated log space runs low. Free disk space, or delete data that is no "+
				"longer needed", "dir", n.config.Dir, "cause", err)
		case !crowded && s.Crowded():
			n.config.Logger.Error("the disk is nearly full: this node rejects writes, so that its "+
				"database does not fail. Free disk space, or enlarge the disk", "dir", n.config.Dir,
				"free_bytes", free, "needed_bytes", s.Headroom+s.Headroom/4)
		case (was || crowded) && !s.Full() && !s.Crowded():
			n.config.Logger.Info("disk space is available again", "dir", n.config.Dir)
		}
		if s.Left() != before {
			n.reportSpace(s)
		}
	})
}

// diskSpace is what this node knows of the space on its disk.
func (n *member) diskSpace() (now host.DiskSpace) {
	n.space.with(func(s *host.DiskSpace) { now = *s })
	return now
}
