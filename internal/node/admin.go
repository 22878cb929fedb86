package node

import (
	"context"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/members"
)

// Administer carries an operator's request to the leader, from any node, and answers by ctx's
// deadline. A request is sent again when the leader changes: none does anything twice.
func (n *Node) Administer(ctx context.Context, q api.AdminRequest) api.AdminReply {
	c := n.joined()
	if text := n.identity().Removed; text != "" {
		return members.Refuse(api.CodeQuarantined, "%s", text).Reply()
	}
	if c == nil {
		s, code := n.status(), api.CodeBootstrapping
		if s.ClusterID != "" && s.Health == api.HealthQuarantined {
			code = api.CodeQuarantined
		}
		return members.Refuse(code, "%s", s.Reason).Reply()
	}
	if q.Op != api.AdminTransfer && n.isReentrant() { // only a transfer needs no applier
		return members.Refuse(api.CodeReentrant, "this call was made from inside an operation or the "+
			"loop over Log.Committed of the same node").Reply()
	}
	until := c.deadline(ctx)
	answer := make(chan api.AdminReply, 1)
	taken := c.call(func() {
		now := c.now()
		c.host.Administer(q, max(until, now)-now, func(r api.AdminReply) {
			c.observe() // the status shows what is told here
			answer <- r
		})
	})
	if !taken {
		return members.Refuse(api.CodeDraining, "the node is stopping").Reply()
	}
	return <-answer
}

// call has the loop run f. It is false if the loop has ended.
func (c *member) call(f func()) bool {
	return c.inbox.put(func(p *host.Events) {
		p.Calls = append(p.Calls, f)
	})
}

// administer does for operators what the loop cannot do itself.
func (c *member) administer(fx *host.Effects) {
	for _, f := range fx.Background {
		c.running.Go(func() { c.call(f()) })
	}
}
