package gateway

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// While a node's process is paused, its kernel still receives requests. Their clients retry at
// other nodes. If the pause outlasts the retention (request_retention_ms), the idempotency keys of
// those retries have expired by the time the node reads the original copies, which would then take
// effect a second time. The node cannot determine the age of a request, so it refuses all writes
// with an idempotency key for a short time after such a pause.
//
// A pause counts as long if it exceeds half the retention, which is 300 s by default. The other
// half of the retention covers the time that a copy of a request needs to reach the node, and then
// the log.
//
// A delayed copy of a request can still outlive its key, and take effect again, in these cases:
//   - The client, a proxy or the network has held it for more than half the retention.
//   - It waited at a node whose clock stood still, as in a suspended machine.
//   - The node reads it only after the period of refusals has ended, for example because it is
//     behind a blocking command in a Redis pipeline.
//   - A service reads it after a pause, and passes its key to a call in the same process.

const (
	// refusalAfterPause is how long a node refuses writes with a key after a long pause. It outlasts
	// the 2.5 s for which one Redis command can hold up the rest of its pipeline.
	refusalAfterPause = 3 * time.Second
	// minLongPause is the minimum length of a long pause. Without it, a very short retention would
	// make every delayed call of Tick count as a pause.
	minLongPause = 2 * time.Second
)

// pauseDetector detects long pauses of the process by the gaps between calls of Tick. Its times are
// in nanoseconds since started.
type pauseDetector struct {
	started   time.Time
	longPause atomic.Int64 // a gap above this is a long pause; 0 before the first Tick
	tickedAt  atomic.Int64
	// refusalsEnd is when the node accepts writes with an idempotency key again, after the last long
	// pause. It is 0 if there has been no such pause.
	refusalsEnd atomic.Int64
}

// Tick records that the process is running. Call it several times a second, with the cluster's
// setting request_retention_ms, or with 0 if that is not known. A gateway that is never ticked
// detects no pause.
func (g *Gateway) Tick(retentionMs uint64) {
	p := &g.pauses
	now := int64(time.Since(p.started))
	if p.endsLongPause(now) {
		p.refusalsEnd.Store(now + int64(refusalAfterPause))
	}
	p.tickedAt.Store(now)
	retentionMs = cmp.Or(retentionMs, api.DefaultSettings().RequestRetentionMs)
	halfMs := min(retentionMs/2, math.MaxInt64/uint64(time.Millisecond))
	p.longPause.Store(int64(max(minLongPause, time.Duration(halfMs)*time.Millisecond)))
}

// endsLongPause reports whether a long pause lies between the last Tick and now.
func (p *pauseDetector) endsLongPause(now int64) bool {
	longPause := p.longPause.Load()
	return longPause > 0 && now-p.tickedAt.Load() > longPause
}

// checkPause returns an error if the call is a write with an idempotency key, and may have waited
// during a long pause. It skips in-process calls, and all calls while the node drains. A write in a
// session needs no check, because a sequence number that has been used is never accepted as new
// again.
func (c *Call) checkPause() *Error {
	if c.identity.Key == "" || c.Operation.Read || c.caller.InProcess || c.gateway.IsDraining() {
		return nil
	}
	p := &c.gateway.pauses
	// A call can get here after a pause but before the next Tick has noticed it, so check the time
	// since the last Tick as well.
	isBeforeTick := p.endsLongPause(int64(time.Since(p.started)))
	if !isBeforeTick && int64(c.arrivedAt.Sub(p.started)) >= p.refusalsEnd.Load() {
		return nil
	}
	return NewError(api.CodeNoLeader, "The node has just resumed from a long pause, and cannot tell "+
		"how old this request is. This attempt had no effect; an earlier one may have been applied.").
		Advise("Retry with the same key, at another node or in 3 seconds.")
}
