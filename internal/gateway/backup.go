package gateway

import (
	"context"
	"io"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/node"
)

// Backup is the operation that streams a full backup.
var Backup = &operation.Description{
	Name: "backup", Route: "GET /v1/backup", Read: true, Role: operation.BackupAgent,
}

// FreezeBackup returns a full backup with every write that was acknowledged before the call. The
// call's timeout applies to this step, and not to the writing. The caller must call release when it
// has written the backup.
func (c *Call) FreezeBackup(ctx context.Context) (backup io.WriterTo, release func(), _ *Error) {
	release, e := c.AdmitBackup(ctx)
	if e != nil {
		return nil, nil, e
	}
	backup, e = c.freeze(ctx)
	if e != nil {
		release()
		return nil, nil, e
	}
	return backup, release, nil
}

// AdmitBackup runs the steps of FreezeBackup that come before freezing the state. It therefore
// shows whether a backup could begin, without taking a frozen view of the application's database.
// If it succeeds, the caller must call release.
func (c *Call) AdmitBackup(ctx context.Context) (release func(), _ *Error) {
	if e := c.checkRole(); e != nil {
		return nil, e
	}
	release, e := c.HoldFrozen(ctx, ForBackup, c.timeout/2)
	if e != nil {
		return nil, e
	}
	_, e = c.readAcknowledged(ctx, api.SettingsQuery)
	if e == nil {
		e = c.gateway.checkReplay() // a backup of a wrong state would replace a good one
	}
	if e == nil && c.gateway.config.Freeze == nil {
		e = NewError(CodeNotFound, "This node does not make backups.")
	}
	if e != nil {
		release()
		return nil, e
	}
	return release, nil
}

// readAcknowledged runs a query of the given kind on this node, once the node has applied all
// acknowledged writes. A linearizable read alone is not enough, because a node with a full disk
// forwards such a read to the leader. So readAcknowledged makes two reads: a linearizable read
// obtains a log index, and a stale read runs the query once this node has applied that index. For a
// ViewQuery, the result also carries the leader's time, which the first read obtains.
func (c *Call) readAcknowledged(ctx context.Context, kind api.QueryKind) (
	result api.ReadResult, _ *Error,
) {
	o := api.ReadOptions{Kind: api.SettingsQuery, Timed: kind == api.ViewQuery}
	for range 2 {
		a := node.NewRead(nil, o, c.remainingMs())
		a.AwaitsResult = c.AwaitsResult
		c.submit(ctx, a)
		r := a.Read.Result
		a.Release()
		if r.Code != "" {
			return api.ReadResult{}, c.readError(r.Code, o)
		}
		r.LogTime = max(r.LogTime, result.LogTime)
		r.Calendar = max(r.Calendar, result.Calendar)
		result = r
		o = api.ReadOptions{Kind: kind, Consistency: api.Stale, MinIndex: result.Index}
	}
	return result, nil
}

func (c *Call) freeze(ctx context.Context) (io.WriterTo, *Error) {
	ctx, cancel := c.Context(ctx)
	defer cancel()
	backup, err := c.gateway.config.Freeze(ctx)
	switch {
	case err == nil:
		return backup, nil
	case ctx.Err() == nil:
		return nil, c.Refusal(api.CodeDraining)
	}
	return nil, NewError(api.CodeOverload, "The node was busy applying its log until the deadline.").
		Advise("Retry with a longer timeout, or use another node.")
}
