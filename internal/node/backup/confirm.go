package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/warning"
)

// If a node is cut off, was removed, or lags in applying, its subfolder can hold every entry that
// it has applied, and still lack the cluster's latest writes. So only a leader can confirm that a
// subfolder is up to date.

const (
	confirmTimeout = 2 * time.Second  // limits one ReadIndex request
	behindTimeout  = 10 * time.Second // how long the node may lag or lack a leader before a warning
)

// checkpoint is the result of a ReadIndex request. The log up to index holds every write that was
// acknowledged before the time at.
type checkpoint struct {
	at    time.Time
	index uint64
}

// confirm renews the checkpoint with a ReadIndex request at each flushInterval, until ctx ends. A
// round fails if the request fails, or if the node has not applied the returned index. confirm
// raises a warning once all rounds have failed for behindTimeout.
func (c *Continuous) confirm(ctx context.Context) {
	var failingSince time.Time
	for ; ctx.Err() == nil; ctxtime.Sleep(ctx, flushInterval) {
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, confirmTimeout)
		index, ok := c.config.ReadIndex(attempt)
		cancel()
		if ok {
			c.checkpoint.Store(&checkpoint{began, index})
		}
		switch _, applied := c.config.Queue.bounds(); {
		case ok && applied >= index:
			failingSince = time.Time{}
			c.config.Warnings.Clear(warning.BackupBehind, "")
		case failingSince.IsZero():
			// Count from now rather than from began. The whole process may have been suspended during the
			// request, and that time must not trigger the warning.
			failingSince = time.Now()
		case time.Since(failingSince) >= behindTimeout && ctx.Err() == nil:
			c.config.Warnings.Set(warning.BackupBehind, "", fmt.Sprintf("the continuous backup to %s "+
				"may lack the cluster's latest writes: since %s, this node reaches no leader or lags "+
				"behind it. The backup continues when the node has caught up", c.dir,
				failingSince.UTC().Format(time.RFC3339)))
		}
	}
}
