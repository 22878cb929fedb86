// Package ctxtime has the sleep that a context interrupts, which the standard library lacks.
package ctxtime

import (
	"context"
	"time"
)

// Sleep waits for d, or until ctx ends. It returns false if ctx has ended, even if d has passed
// too, so that a loop with a short delay cannot outlast ctx.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
