package node

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// A node that wakes from a suspension, and reaches no leader, counts that time in its state's age.
func TestSuspensionAgesTheState(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		var suspended atomic.Int64
		c := newCluster(t, 2)
		config := c.configs[1]
		config.Suspended = func() time.Duration { return time.Duration(suspended.Load()) }
		c.configs[1] = config
		c.StartAll()
		c.Leader()
		n := c.Node(1)
		read := func(maxStale, timeout time.Duration) api.ReadResult {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			return n.Query(ctx, nil, api.ReadOptions{Consistency: api.Stale, MaxStaleMs: ms(maxStale)})
		}
		isFresh := func() bool { return n.status().StaleMs < ms(time.Hour) }
		poll.Eventually(t, "the node is up to date", isFresh)
		suspended.Add(int64(2 * time.Hour))
		poll.Eventually(t, "the node is up to date after a suspension", isFresh)

		c.Stop(2)
		poll.Eventually(t, "the node has no leader", func() bool { return n.status().LeaderID == 0 })
		if r := read(time.Hour, time.Minute); r.Code != "" {
			t.Fatalf("a read before the suspension fails with %s", r.Code)
		}
		suspended.Add(int64(2 * time.Hour))
		if isFresh() {
			t.Error("the status does not count the suspension")
		}
		if r := read(time.Hour, 50*time.Millisecond); r.Code == "" {
			t.Errorf("a read with max_stale=1h succeeds, with an age of %d ms", r.StaleMs)
		}
		if r := read(0, time.Minute); r.StaleMs < ms(2*time.Hour) || r.StaleMs > ms(3*time.Hour) {
			t.Errorf("the state's age is %d ms (%s), want about 2h", r.StaleMs, r.Code)
		}
	})
}
