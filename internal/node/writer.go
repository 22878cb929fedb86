package node

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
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
	node   *member
	paused atomic.Bool   // the disk was full a moment ago
	busy   atomic.Uint64 // when the write under way began, in ms; 0: none
	out    outbox
}

func (w *writer) push(fx *host.Effects) {
	work := false
	if w.with(func(h *host.Writer) { work = h.Push(fx) }); work {
		w.node.roles.request(&w.node.roles.writer)
	}
}

// step writes what is queued. Any error but a full disk stops the node: a later fsync may succeed
// without the data, and only the next start reads what the disk holds.
func (w *writer) step() {
	if w.paused.Load() {
		return
	}
	var appends []raft.Append
	var release raft.Index
	w.with(func(h *host.Writer) { appends, release = h.Next() })
	var err error
	if len(appends) > 0 {
		err = w.write(appends)
	}
	if disk.IsFull(err) {
		err = nil
		w.pause()
	}
	if err == nil && release > 0 {
		err = w.node.store.Release(release)
	}
	if err != nil {
		w.node.fail(err)
	}
}

// pause retries the write after fullPause, and not before.
func (w *writer) pause() {
	w.paused.Store(true)
	time.AfterFunc(fullPause, func() {
		w.paused.Store(false)
		w.node.startRole(&w.node.roles.writer)
	})
}

// write makes appends durable, and then does what depended on that.
func (w *writer) write(appends []raft.Append) error {
	n := w.node
	w.busy.Store(max(1, n.now()))
	began := time.Now()
	err := n.store.Write(appends)
	n.config.ObserveFsync(time.Since(began))
	w.busy.Store(0)
	if n.config.HasDatabase && err == nil {
		n.space.with(func(s *host.DiskSpace) {
			for i := range appends {
				s.Appended(appends[i].Entries)
			}
		})
	}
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
