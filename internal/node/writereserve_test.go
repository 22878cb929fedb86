package node

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

func TestWriteReserveIsBoundedAndFavorsShortCommands(t *testing.T) {
	const size = 1 << 20
	var r writeReserve
	if r.take(maxReserveWrite+1, size) {
		t.Error("the reserve takes a large command")
	}
	total := 0
	for _, bytes := range []int{maxReserveWrite, 1000, 100, 4, 0} {
		before := total
		for total <= 2*size && r.take(bytes, size) {
			total += bytes + reserveWriteOverhead
		}
		if total == before || total > size+reserveWriteOverhead {
			t.Errorf("commands of %d bytes fill the reserve from %d to %d", bytes, before, total)
		}
	}
}

func TestWriteReserveWithFullHeaps(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id, config := range c.configs {
			config.Settings = api.DefaultSettings()
			config.Settings.MaxDataBytes = 1 << 20
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		c.Leader()
		for _, n := range c.Nodes {
			do(t, n, "first")
		}
		for _, n := range c.Nodes {
			n.SetHeap(health.Heap{Live: 50 << 20, Limit: 100 << 20})
		}
		for _, n := range c.Nodes {
			poll.Eventually(t, "a full heap stops writes", func() bool { return refuses(n) })
		}
		for _, n := range c.Nodes {
			n.joined().applier.encoder.failure.Store(&encoderFailure{cause: "cannot encode it"})
		}
		for _, n := range c.Nodes {
			poll.Eventually(t, "a small write is applied", func() bool {
				r, _ := n.Do(t.Context(), request("fix"))
				return r.Outcome == api.Applied
			})
			large, _ := n.Do(t.Context(), request(strings.Repeat("x", 2*maxReserveWrite)))
			if large.Code != api.CodeNoSpace {
				t.Errorf("a large write ends with %+v", large)
			}
			if s := n.status(); !strings.Contains(s.Warning, "cannot be compacted") {
				t.Errorf("the warning is %q", s.Warning)
			}
		}
	})
}
