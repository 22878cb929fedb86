package ctxtime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for _, c := range []struct {
			delay, took time.Duration
			want        bool
		}{{time.Second, time.Second, true}, {time.Hour, 2 * time.Second, false}, {0, 0, false}} {
			began := time.Now()
			got := Sleep(ctx, c.delay)
			if took := time.Since(began); got != c.want || took != c.took {
				t.Errorf("a sleep of %v returns %t after %v", c.delay, got, took)
			}
		}
	})
}
