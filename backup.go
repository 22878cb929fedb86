package drystone

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
)

// backupBackoff is the time between two attempts to begin a backup.
const backupBackoff = 100 * time.Millisecond

// Backup streams a full backup to w, for [Restore] or the command restore. It has every write that
// was acknowledged before the call, and writes go on meanwhile. It needs a majority to begin, and a
// node makes at most four at a time. If it cannot begin by the deadline of ctx, or within 10
// seconds if ctx has none, the error is an [*Error].
//
// Backup also fails if w does, if ctx ends, or if the node stops ([ErrClosed]). The error then
// wraps that cause, and w has an incomplete backup, which restore refuses. Backup waits for a
// blocked w.Write, but the node does not: it can still restore a snapshot, and be closed.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	for {
		refusal, err := n.tryBackup(ctx, w)
		if refusal == nil {
			return err
		}
		refusal.Closed = inProcess{n}.HasStopped()
		if refusal.Closed || !awaitBackupRetry(ctx, refusal) {
			return refusal
		}
	}
}

// awaitBackupRetry reports whether to retry a backup that was refused. Before it returns true, it
// waits for backupBackoff.
func awaitBackupRetry(ctx context.Context, refusal *Error) bool {
	deadline, hasDeadline := ctx.Deadline()
	code := api.Code(refusal.Code)
	isTransient := code == api.CodeBootstrapping || code == api.CodeNoLeader ||
		code == api.CodeOverload
	if !isTransient || !hasDeadline || time.Until(deadline) < 2*backupBackoff {
		return false
	}
	return ctxtime.Sleep(ctx, backupBackoff)
}

// tryBackup returns a refusal if the backup cannot begin, and otherwise the error of writing it.
func (n *Node) tryBackup(ctx context.Context, w io.Writer) (refusal *Error, err error) {
	call := n.acquireCall(time.Now())
	call.Operation = gateway.Backup
	defer finish(call)
	if deadline, ok := ctx.Deadline(); ok {
		call.SetAnyTimeout(min(max(time.Until(deadline), 0), gateway.MaxWait))
		call.AwaitsResult = true
	}
	backup, release, e := call.FreezeBackup(ctx)
	if e != nil {
		call.Fail(e)
		return errorOf(call), nil
	}
	defer release()
	_, err = backup.WriteTo(backupWriter{w, ctx, n.running})
	if err != nil {
		return nil, fmt.Errorf("the backup is incomplete; discard it and make another: %w",
			n.explainBackupError(err))
	}
	n.server.Handler().RecordBackup()
	return nil, nil
}

// explainBackupError returns a clearer error if the node has caused the failure of a backup, by
// stopping or by restoring a snapshot. Otherwise it returns err.
func (n *Node) explainBackupError(err error) error {
	switch {
	case n.running.Err() != nil && !errors.Is(err, ErrClosed):
		return fmt.Errorf("%w: %w", ErrClosed, err)
	case errors.Is(err, statemachine.ErrAbandoned):
		return errors.New("the node has replaced its state with a snapshot from the leader")
	}
	return err
}

// backupWriter fails once the caller has given up, or the node has stopped.
type backupWriter struct {
	to           io.Writer
	caller, node context.Context
}

func (w backupWriter) Write(b []byte) (int, error) {
	if err := w.caller.Err(); err != nil {
		return 0, err
	} else if w.node.Err() != nil {
		return 0, ErrClosed
	}
	return w.to.Write(b)
}
