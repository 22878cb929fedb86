package node

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// beforeLongRequest frees memory if it is short. Such a request can allocate faster than a
// collection that runs beside it frees the garbage of the previous one.
func (n *member) beforeLongRequest() {
	if n.applier == nil { // restored data is replayed before the node runs
		return
	}
	n.applier.awaitSnapshot()
	if _, heap := n.applied(); heap.Limit > 0 && heap.Live >= heap.Limit/2 {
		runtime.GC()
	}
}

// awaitSnapshot delays a long request while memory is short and a snapshot is being saved. The
// request may change every page, and the snapshot keeps the old ones until it has written them.
func (a *applier) awaitSnapshot() {
	const checkEvery = 10 * time.Millisecond
	for end := time.Now().Add(a.node.config.ApplyTimeout / 2); time.Now().Before(end); {
		var waits bool
		a.snapshots.with(func(s *host.Snapshots) { waits = s.Saving() && s.Heap.Tight() })
		if !waits || !ctxtime.Sleep(a.node.ctx, checkEvery) {
			return
		}
	}
}

// snapshotIfDue saves the state as it is, beside the applier.
func (a *applier) snapshotIfDue() {
	n, due := a.node, false
	space := n.diskSpace()
	at, heap := n.applied()
	full, measuring := heap.Full(&at.Settings), false
	if a.traits.SetHeapTight != nil {
		a.traits.SetHeapTight(heap.Tight())
	}
	n.memory.with(func(s *memory) { measuring = s.gauge.Measuring() })
	if measuring && heap.Tight() || at.Point.Index == 0 || a.awaitsVerdict(space) {
		return
	}
	a.snapshots.with(func(s *host.Snapshots) {
		s.Heap, s.HeapFull = heap, full
		if a.traits.External != nil && a.traits.External.WantsSnapshot() {
			s.Damaged()
		}
		due = s.Begin(n.now(), a.Applied, space)
		n.backpressure.update(s)
	})
	if !due {
		return
	}
	a.flush()
	if a.verify() != nil {
		a.skipSnapshot(space)
		return
	}
	meta, frozen, err := a.FreezeLocal()
	if err != nil {
		n.fail(err)
		return
	}
	n.running.Go(func() {
		began := time.Now()
		paced := &pacedSnapshot{content: frozen, stop: n.ctx.Done(), shouldYield: a.shouldYield}
		size, err := n.store.SaveSnapshot(meta, paced)
		statemachine.Discard(frozen) // it is unwritten if its file could not be created
		if errors.Is(err, errClosed) {
			return
		}
		switch {
		case a.recordEncoderError(err, began):
		case errors.Is(err, statemachine.ErrAbandoned):
			a.retrySnapshot(0)
		case err != nil && !disk.IsFull(err):
			n.fail(fmt.Errorf("save snapshot of entry %d: %w", meta.LastIncludedIndex, err))
			return
		default:
			n.learnSpace(host.ForSnapshot, err)
		}
		if err == nil && a.traits.External == nil {
			a.encoder.failure.Store(nil)
			a.encoder.reserve.used.Store(0)
		}
		space := n.diskSpace()
		a.snapshots.with(func(s *host.Snapshots) {
			s.End(n.now(), size, err != nil, space)
			n.backpressure.update(s)
		})
		if a.traits.Quota.Measure != nil || err == nil {
			defer a.wake() // a measurement or the next snapshot may have waited
		}
		if err == nil && a.traits.External != nil {
			a.call(func() {
				if err := a.traits.External.Saved(at.Point.Op); err != nil {
					n.fail(err)
				}
			})
		}
		if err == nil {
			n.config.ObserveSnapshot(time.Since(began))
			n.config.Logger.Info("saved a snapshot", "index", meta.LastIncludedIndex, "bytes", size)
			n.inbox.put(func(p *host.Events) { p.Saved = append(p.Saved, meta) })
		}
	})
}

func (a *applier) shouldYield(written int64) (yield bool) {
	a.snapshots.with(func(s *host.Snapshots) {
		yield = s.ShouldYield(a.node.now(), written)
		a.node.backpressure.update(s)
	})
	return yield
}

// A snapshot on a busy node works for snapshotSlice, and then pauses for snapshotPauseFactor times
// as long as it has worked, but at most for maxSnapshotPause. So a write rarely waits behind it.
const (
	snapshotSlice       = 250 * time.Microsecond
	snapshotPauseFactor = 4
	maxSnapshotPause    = 10 * time.Millisecond
)

// pacedSnapshot writes a snapshot in slices. It gives up when the node stops.
type pacedSnapshot struct {
	content     io.WriterTo
	stop        <-chan struct{}
	shouldYield func(written int64) bool

	to      io.Writer
	written int64
	resumed time.Time // when the current slice began
}

func (p *pacedSnapshot) WriteTo(to io.Writer) (int64, error) {
	p.to, p.resumed = to, time.Now()
	return p.content.WriteTo(p)
}

func (p *pacedSnapshot) Write(b []byte) (int, error) {
	if worked := time.Since(p.resumed); worked >= snapshotSlice {
		if p.shouldYield(p.written) {
			time.Sleep(min(snapshotPauseFactor*worked, maxSnapshotPause))
		}
		p.resumed = time.Now()
	}
	select {
	case <-p.stop:
		return 0, errClosed
	default:
		p.written += int64(len(b))
		return p.to.Write(b)
	}
}
