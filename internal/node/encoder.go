package node

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A write can produce a state that the program's own encoder cannot encode. Every node then has
// that state. If the nodes stopped on this error, the whole cluster would go down, and would do so
// again after each restart. Instead a node warns, keeps its log, and retries the snapshot until a
// later write has fixed the state.
//
// The snapshots of an External machine do not run the encoder. Only transfers and backups do, and
// the snapshot sender and the caller of the backup retry those.

// externalWarningMs is how long the warning about the encoder lasts after a failure, for an
// External machine. The warning must expire by itself, because no successful attempt may ever clear
// it, for example if the follower that needed the state was removed.
const externalWarningMs = 60_000

// encoderHealth holds the last failure of the program's encoder, until a snapshot succeeds.
type encoderHealth struct {
	failure atomic.Pointer[encoderFailure]
	reserve writeReserve
}

type encoderFailure struct {
	cause   string
	expires uint64 // in ms of the node's clock; 0: never
}

// addWarning adds the warning about a failure, if there is one.
func (h *encoderHealth) addWarning(s *api.Status, now uint64) {
	if f := h.failure.Load(); f != nil && (f.expires == 0 || now < f.expires) {
		s.Warn(warning.SnapshotFailing, "the program cannot write a snapshot of its state: "+f.cause+
			". This node keeps its log, goes on, and retries, but it cannot write a backup, and a new "+
			"member may get no data. Fix the state with a write, or fix the program's encoder")
	}
}

// keepsLog reports whether the log cannot be compacted, because the program's encoder fails.
func (a *applier) keepsLog() bool {
	return a.traits.External == nil && a.encoder.failure.Load() != nil
}

// recordEncoderError reports whether err comes from the program's encoder, and if so raises the
// warning. began is the time at which the encoder started.
func (a *applier) recordEncoderError(err error, began time.Time) bool {
	failed, ok := errors.AsType[*statemachine.EncoderError](err)
	if !ok {
		return false
	}
	n, tookMs := a.node, ms(time.Since(began))
	f := &encoderFailure{cause: failed.Cause}
	if a.traits.External != nil {
		f.expires = n.now() + externalWarningMs + 2*tookMs
	} else {
		a.retrySnapshot(tookMs)
	}
	if a.encoder.failure.Swap(f) == nil && failed.Stack != "" {
		n.config.Logger.Error("the program's encoder panicked while it wrote the state",
			"cause", failed.Cause, "stack", failed.Stack)
	}
	return true
}

// retrySnapshot schedules another attempt at the snapshot after a backoff. A timer wakes the
// applier for it, even if no entry is applied meanwhile. tookMs is the duration of the failed
// attempt.
func (a *applier) retrySnapshot(tookMs uint64) {
	a.snapshots.with(func(s *host.Snapshots) {
		a.snapshotRetry.Reset(time.Duration(s.RetryLater(a.node.now(), tookMs)+1) * time.Millisecond)
	})
}

// watchedState wraps a frozen state that is written for a backup or a peer. Its WriteTo updates the
// warning about the program's encoder.
type watchedState struct {
	content io.WriterTo
	applier *applier
}

// Discard releases the wrapped state. statemachine.Discard calls it.
func (s watchedState) Discard() { statemachine.Discard(s.content) }

func (s watchedState) WriteTo(to io.Writer) (int64, error) {
	began := time.Now()
	written, err := s.content.WriteTo(to)
	if err == nil && s.applier.traits.External != nil {
		s.applier.encoder.failure.Store(nil)
	}
	s.applier.recordEncoderError(err, began)
	return written, err
}
