package gateway

import (
	"context"
	"io"

	"github.com/drystone-store/drystone/internal/core/api"
)

// FreezeExport sets Result to a view of the machine (statemachine.Traits.View) with every write
// that was acknowledged before the call. The call's timeout applies only to this step. The caller
// must call release when it has written the export.
func (c *Call) FreezeExport(ctx context.Context) (release func(), _ *Error) {
	if e := c.checkRole(); e != nil {
		return nil, e
	}
	free, e := c.HoldFrozen(ctx, ForExport, c.timeout/2)
	if e != nil {
		return nil, e
	}
	result, e := c.readAcknowledged(ctx, api.ViewQuery)
	if e != nil {
		free()
		return nil, e
	}
	return func() { c.Result.View = nil; free() }, c.resolveRead(&result)
}

// Spool wraps the writer of a frozen state, which then runs ahead of a slow client while memory is
// short. It runs on another goroutine, and the result can be written once.
func (g *Gateway) Spool(frozen io.WriterTo) io.WriterTo {
	if g.config.Spool == nil {
		return frozen
	}
	return g.config.Spool(frozen)
}

// HeapFull reports whether the node refuses writes because of the size of its heap.
func (g *Gateway) HeapFull() bool { return g.config.HeapFull != nil && g.config.HeapFull() }
