// Package loghandler keeps the log handler of a program from blocking the node that it embeds.
//
// # Goroutines
//
// One goroutine calls the program's handler for as long as records are queued (handler.go: add).
package loghandler

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// stallTimeout is how long Handle waits for the program's own handler to process a record.
	stallTimeout = time.Second
	// maxRecords limits the records that wait for a stalled handler. Further ones are dropped.
	maxRecords = 1024
)

// NonBlocking returns a handler that passes its records to h, in order, and cannot hang. It waits
// for h as a direct call would, until h has taken longer than stallTimeout. From then on it only
// queues the records, until h has caught up.
func NonBlocking(h slog.Handler) slog.Handler { return handler{h, &recordQueue{root: h}} }

type handler struct {
	slog.Handler
	queue *recordQueue
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.queue}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.queue}
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	handled := make(chan error, 1)
	if !h.queue.add(func() { handled <- h.Handler.Handle(ctx, r) }) {
		return nil
	}
	select {
	case err := <-handled:
		return err
	case <-time.After(stallTimeout):
		h.queue.markStalled()
		return nil
	}
}

// recordQueue holds the pending Handle calls of a handler, and of the handlers that WithAttrs and
// WithGroup derive from it.
type recordQueue struct {
	root slog.Handler // gets the notice about dropped records

	mu      sync.Mutex
	calls   []func()
	running bool // a goroutine is executing the queued calls
	stalled bool
	dropped int
}

// add queues a call, and reports whether the caller should wait for it.
func (q *recordQueue) add(call func()) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stalled && len(q.calls) >= maxRecords {
		q.dropped++
		return false
	}
	q.calls = append(q.calls, call)
	if !q.running {
		q.running = true
		go q.run()
	}
	return !q.stalled
}

func (q *recordQueue) markStalled() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.stalled = q.running
}

func (q *recordQueue) run() {
	for call := q.next(); call != nil; call = q.next() {
		call()
	}
}

// next removes and returns the next queued call. If there is none, it returns nil, and the
// goroutine that executes the calls must exit.
func (q *recordQueue) next() func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.calls) > 0 {
		call := q.calls[0]
		q.calls = q.calls[1:]
		return call
	}
	if dropped := q.dropped; dropped > 0 {
		q.dropped = 0
		return func() {
			slog.New(q.root).Warn("log messages were dropped, because the log's handler blocked",
				"count", dropped)
		}
	}
	q.calls = nil
	q.running = false
	q.stalled = false
	return nil
}
