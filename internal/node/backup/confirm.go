package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
)

// A node that is cut off, was removed, or lags in applying has a subfolder with all that it has
// applied, and still lacks the cluster's writes. So only a leader can confirm that a subfolder is
// up to date.

const (
	confirmTimeout = 2 * time.Second  // of one attempt
	behindTimeout  = 10 * time.Second // of failed attempts, after which there is a warning
)

// checkpoint means that index covers every write that was acknowledged before the time at.
type checkpoint struct {
	at    time.Time
	index uint64
}

// confirm renews the checkpoint, and raises a warning while the node does not reach one.
func (c *Continuous) confirm(ctx context.Context) {
	var failingSince time.Time
	for ; ctx.Err() == nil; sleep(ctx, flushInterval) {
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
			failingSince = time.Now() // not began: the whole process may have been suspended
		case time.Since(failingSince) >= behindTimeout && ctx.Err() == nil:
			c.config.Warnings.Set(warning.BackupBehind, "", fmt.Sprintf("the continuous backup to %s "+
				"may lack the cluster's latest writes: since %s, this node reaches no leader or lags "+
				"behind it. The backup continues when the node has caught up", c.dir,
				failingSince.UTC().Format(time.RFC3339)))
		}
	}
}

// sleep waits for d, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
