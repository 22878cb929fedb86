package node

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/host"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// shared is a part of package host that several goroutines use.
type shared[Part any] struct {
	mu   sync.Mutex
	part Part
}

// with calls f while no other goroutine uses the part.
func (s *shared[Part]) with(f func(*Part)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.part)
}

// bell wakes one goroutine. It holds one ring, so none is lost and none blocks.
type bell chan struct{}

func (b bell) ring() {
	select {
	case b <- struct{}{}:
	default:
	}
}

// writer does what host.Writer decides: it writes the log.
type writer struct {
	shared[host.Writer]
	node *member
	wake bell
	busy atomic.Uint64 // when the write under way began, in ms; 0: none
	out  outbox
}

func (w *writer) push(fx *host.Effects) {
	work := false
	if w.with(func(h *host.Writer) { work = h.Push(fx) }); work {
		w.wake.ring()
	}
}

// run writes until the node stops. Any error but a full disk stops it: a later fsync may succeed
// without the data, and only the next start reads what the disk holds.
func (w *writer) run() {
	wake, again := w.wake, (<-chan time.Time)(nil)
	for {
		select {
		case <-w.node.ctx.Done():
			return
		case <-wake:
		case <-again:
		}
		wake, again = w.wake, nil
		var appends []raft.Append
		var release raft.Index
		w.with(func(h *host.Writer) { appends, release = h.Next() })
		var err error
		if len(appends) > 0 {
			err = w.write(appends)
		}
		if disk.IsFull(err) {
			wake, again, err = nil, time.After(fullPause), nil
		}
		if err == nil && release > 0 {
			err = w.node.store.Release(release)
		}
		if err != nil {
			w.node.fail(err)
			return
		}
	}
}

// write makes appends durable, and then does what depended on that.
func (w *writer) write(appends []raft.Append) error {
	n := w.node
	w.busy.Store(max(1, n.now()))
	began := time.Now()
	err := n.store.Write(appends)
	n.config.ObserveFsync(time.Since(began))
	w.busy.Store(0)
	n.learnSpace(host.ForLog, err)
	if err != nil {
		return err
	}
	var seq uint64
	var send []raft.Message
	w.with(func(h *host.Writer) { seq, send = h.Wrote() })
	n.send(w.out, send, nil)
	n.inbox.report(func(p *host.Events) { p.Persisted = seq })
	if n.store.Rolled() {
		n.spare.ring()
	}
	return nil
}

// stalledMs is how long the write under way has taken; 0: there is none.
func (w *writer) stalledMs() uint64 {
	if began := w.busy.Load(); began > 0 {
		return w.node.now() - began
	}
	return 0
}
