package localcluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// InBubble runs a test in virtual time, in a bubble of testing/synctest, and in parallel with other
// tests. Waiting then takes no real time, and a busy machine causes no timeout or election.
//
// The clock advances only while every goroutine of the test waits for a timer, a channel, a
// sync.Cond or a sync.WaitGroup. So the test hangs if a node has a socket (use pipenet.New), if a
// loop never sleeps, or if a goroutine waits for a sync.Mutex whose holder waits for the clock.
// Subtests cannot start in a bubble: call InBubble in each of them.
func InBubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	slow.Long(t)
	t.Parallel()
	slow.SerializeBubbles()
	synctest.Test(t, func(t *testing.T) {
		// The virtual clock stops when the test ends, but the goroutines of closed connections exit only
		// once time has passed. So let a minute pass first.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
}
