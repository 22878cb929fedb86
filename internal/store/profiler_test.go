package store_test

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// alwaysSlow describes every timed operation, as a node does with a slow one. That must neither
// panic nor change a reply or the state.
type alwaysSlow struct{ now int64 }

func (p *alwaysSlow) Micros() int64 {
	p.now += 2 * execution.SlowMicros
	return p.now
}

func (*alwaysSlow) Slow(o *execution.Operation, encoded []byte, _ int64) {
	dispatch.SubjectOf(o, encoded)
}
