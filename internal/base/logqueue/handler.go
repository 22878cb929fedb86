package logqueue

import (
	"context"
	"log/slog"
	"time"
)

const (
	// stallTimeout is how long Handle waits for the program's own handler to process a record.
	stallTimeout = time.Second
	// maxRecords limits the records that wait for a stalled handler. Beyond it, the oldest records
	// are dropped.
	maxRecords = 1024
)

// NonBlocking returns a handler that passes its records to h, in order, and cannot hang. It waits
// for h as a direct call would, until h has taken longer than stallTimeout. From then on it only
// queues the records, until h has caught up.
func NonBlocking(h slog.Handler) slog.Handler {
	notice := func(dropped int) bool {
		slog.New(h).Warn("log messages were dropped, because the log's handler blocked",
			"count", dropped)
		return true
	}
	return handler{h, &queue{limit: maxRecords, notice: notice, isSynchronous: true}}
}

type handler struct {
	slog.Handler
	queue *queue // shared with the handlers that WithAttrs and WithGroup derive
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
	write := func() bool {
		handled <- h.Handler.Handle(ctx, r)
		return true // an error is for the caller, as in a direct call
	}
	mustWait := h.queue.add(message{size: 1, write: write})
	if !mustWait {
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
