package transport

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

var errStalled = errors.New("the entry connection delivers nothing, although the control " +
	"connection does")

// entryWatch is the wire.EntryWatch that the two readers of a link share.
type entryWatch struct {
	began time.Time
	moved chan struct{} // the entry connection has made progress

	mu    sync.Mutex
	watch wire.EntryWatch
}

func newEntryWatch(election time.Duration) *entryWatch {
	return &entryWatch{
		began: time.Now(), moved: make(chan struct{}, 1),
		watch: wire.EntryWatch{ElectionMs: uint64(election.Milliseconds())},
	}
}

func (w *entryWatch) now() uint64 { return uint64(time.Since(w.began).Milliseconds()) }

func (w *entryWatch) onTally(sent uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watch.OnTally(w.now(), sent)
}

func (w *entryWatch) onBytes() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watch.OnBytes(w.now())
	signal(w.moved)
}

func (w *entryWatch) onMessages(count int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watch.OnMessages(count)
	signal(w.moved)
}

func (w *entryWatch) isStalled() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.watch.IsStalled(w.now())
}

// awaitProgress blocks while the entry connection of a link is stalled. It returns errStalled if
// that lasts for the timeout, and net.ErrClosed if the link ends before.
func (w *entryWatch) awaitProgress(l *link, timeout time.Duration) error {
	if !w.isStalled() {
		return nil
	}
	limit := time.NewTimer(timeout)
	defer limit.Stop()
	for w.isStalled() {
		select {
		case <-w.moved:
		case <-limit.C:
			return errStalled
		case <-l.broken:
			return net.ErrClosed
		}
	}
	return nil
}

// watchedInput wraps the input of an entry connection, and notifies watch whenever bytes arrive.
type watchedInput struct {
	io.Reader
	watch *entryWatch
}

func (in watchedInput) Read(to []byte) (int, error) {
	n, err := in.Reader.Read(to)
	if n > 0 {
		in.watch.onBytes()
	}
	return n, err
}
