package node

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// Who asks for the members learns up to where the log is in the answer, and not only where they
// last changed.
func TestMembersAsOfTheLog(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		for _, asked := range []uint64{c.Leader(), c.Follower()} {
			r, _ := c.Nodes[asked].Do(t.Context(), request("a"))
			for _, q := range []api.AdminRequest{
				{Op: api.AdminList}, {Op: api.AdminList, Stale: true},
				{Op: api.AdminTransfer, Node: c.Leader()},
			} {
				if told := c.Nodes[asked].Administer(t.Context(), q); told.Reflects() < r.Index {
					t.Errorf("%+v, asked after entry %d, reflects %d: %+v", q, r.Index, told.Reflects(), told)
				}
			}
		}
	})
}

// The node that is asked answers for a node ID without a directory, as the leader would.
func TestReplaceWithoutDirectory(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.Start(1)
		c.Start(2)
		reserve := api.AdminRequest{Op: api.AdminAdd, Node: 4}
		poll.Eventually(t, "node ID 4 is reserved", func() bool {
			return c.Nodes[1].Administer(t.Context(), reserve).Code == ""
		})
		for _, n := range c.Nodes {
			for id, want := range map[uint64]api.Code{4: "", 5: api.CodeNoSuchMember} {
				r := n.Administer(t.Context(), api.AdminRequest{Op: api.AdminReplace, Node: id})
				if r.Code != want || (r.Outcome == api.Applied && len(r.Members) >= 2) != (want == "") {
					t.Errorf("node ID %d: %+v", id, r)
				}
			}
		}
	})
}
