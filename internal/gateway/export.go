package gateway

import (
	"context"
	"io"

	"github.com/drystone-store/drystone/internal/core/api"
)

// maxExports is like maxBackups. Exports have slots of their own, so that tokens with the role read
// cannot prevent a backup.
const maxExports = 4

// FreezeExport sets Result to a view of the machine (statemachine.Traits.View) with every write
// that was acknowledged before the call. The call's timeout applies only to this step. The caller
// must call release when it has written the export.
func (c *Call) FreezeExport(ctx context.Context) (release func(), _ *Error) {
	slots := c.gateway.exports
	if e := c.checkRole(); e != nil {
		return nil, e
	}
	if e := c.awaitSlot(ctx, slots, "exports"); e != nil {
		return nil, e
	}
	result, e := c.readAcknowledged(ctx, api.ViewQuery)
	if e != nil {
		<-slots
		return nil, e
	}
	return func() { c.Result.View = nil; <-slots }, c.resolveRead(&result)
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
