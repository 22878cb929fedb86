package gateway

import (
	"context"
	"io"

	"github.com/drystone-store/drystone/internal/core/api"
)

// FreezeExport sets Result.View to a frozen view of the state machine (statemachine.Traits.View)
// that includes every write that was acknowledged before the call. The call's timeout applies only
// to this step. The caller must call release when it has written the export.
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

// Spool wraps a frozen state so that, while memory is short, its output is buffered on disk and
// need not wait for a slow client (see node.Node.Spool). frozen.WriteTo then runs on another
// goroutine. The returned value can be written only once.
func (g *Gateway) Spool(frozen io.WriterTo) io.WriterTo {
	if g.config.Spool == nil {
		return frozen
	}
	return g.config.Spool(frozen)
}

// HeapFull reports whether the node refuses writes because of the size of its heap.
func (g *Gateway) HeapFull() bool { return g.config.HeapFull != nil && g.config.HeapFull() }
