package node

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A leader hangs in a query while no entry waits. It is not healthy, hands over, and is not given
// the leadership again before it has recovered.
func TestHungApplierGivesUpLeadership(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	held, asked := make(chan struct{}), make(chan struct{}, 1)
	release := sync.OnceFunc(func() { close(held) })
	defer release()
	for id := uint64(1); id <= 3; id++ {
		config := c.configs[id]
		config.ApplyTimeout = time.Second
		config.Machine = func() statemachine.Machine { return &tape{held: held, asked: asked} }
		c.configs[id] = config
		c.start(id)
	}
	hung := c.leader()
	n, other := c.nodes[hung], c.nodes[hung%3+1]
	eventually(t, "the version is raised", func() bool {
		return n.status().ClusterVersion >= api.LagSince
	})
	go n.Query(t.Context(), []byte("hold"), api.ReadOptions{Consistency: api.Stale})
	<-asked
	eventually(t, "the hung node is degraded, and another leads", func() bool {
		s := n.status()
		return s.Health == api.HealthDegraded && strings.Contains(s.Reason, "behind in applying") &&
			s.LeaderID != hung
	})
	do(t, other, "a")
	transfer := func() api.AdminReply {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		return other.Administer(ctx, api.AdminRequest{Op: api.AdminTransfer, Node: hung})
	}
	eventually(t, "a transfer to it is refused with the reason", func() bool {
		r := transfer()
		return r.Code == api.CodeTransferFailed && strings.Contains(r.Detail, "behind in applying")
	})
	release()
	eventually(t, "it is healthy, and leads again", func() bool {
		return n.status().Health == api.HealthOK && transfer().Code == ""
	})
}
