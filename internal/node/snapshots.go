package node

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/drystone-store/drystone/internal/host"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// snapshotIfDue saves the state as it is, beside the applier.
func (a *applier) snapshotIfDue() {
	n, due := a.node, false
	space := n.diskSpace()
	at, heap := n.applied()
	full, measuring := heap.Full(&at.Settings), false
	if a.frugal != nil {
		a.frugal.SetHeapFull(full)
	}
	n.memory.with(func(s *memory) { measuring = s.gauge.Measuring() })
	if measuring && heap.Tight() {
		return
	}
	a.snapshots.with(func(s *host.Snapshots) {
		s.Heap, s.HeapFull = heap, full
		due = s.Begin(n.now(), a.Applied, space)
	})
	if !due {
		return
	}
	meta, frozen, err := a.Freeze()
	if err != nil {
		n.fail(err)
		return
	}
	n.running.Go(func() {
		began := time.Now()
		size, err := n.store.SaveSnapshot(meta, &untilStopped{content: frozen, stop: n.ctx.Done()})
		if errors.Is(err, errClosed) {
			return
		}
		if err != nil && !disk.IsFull(err) {
			n.fail(fmt.Errorf("save snapshot of entry %d: %w", meta.LastIncludedIndex, err))
			return
		}
		n.learnSpace(host.ForSnapshot, err)
		space := n.diskSpace()
		a.snapshots.with(func(s *host.Snapshots) { s.End(n.now(), size, err != nil, space) })
		if a.measured != nil {
			a.wake.ring() // a measurement may have waited
		}
		if err == nil {
			n.config.ObserveSnapshot(time.Since(began))
			n.config.Logger.Info("saved a snapshot", "index", meta.LastIncludedIndex, "bytes", size)
			n.inbox.put(func(p *host.Events) { p.Saved = append(p.Saved, meta) })
		}
	})
}

// untilStopped is a snapshot that is given up when the node stops, which need not wait for it.
type untilStopped struct {
	content io.WriterTo
	to      io.Writer
	stop    <-chan struct{}
}

func (u *untilStopped) WriteTo(to io.Writer) (int64, error) {
	u.to = to
	return u.content.WriteTo(u)
}

func (u *untilStopped) Write(b []byte) (int, error) {
	select {
	case <-u.stop:
		return 0, errClosed
	default:
		return u.to.Write(b)
	}
}
