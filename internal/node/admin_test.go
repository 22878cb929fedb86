package node

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Who asks for the members learns up to where the log is in the answer, and not only where they
// last changed.
func TestMembersAsOfTheLog(t *testing.T) {
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	for _, asked := range []uint64{c.leader(), c.follower()} {
		r, _ := c.nodes[asked].Do(t.Context(), request("a"))
		for _, q := range []api.AdminRequest{
			{Op: api.AdminList}, {Op: api.AdminList, Stale: true}, {Op: api.AdminTransfer, Node: c.leader()},
		} {
			if told := c.nodes[asked].Administer(t.Context(), q); told.Reflects() < r.Index {
				t.Errorf("%+v, asked after entry %d, reflects %d: %+v", q, r.Index, told.Reflects(), told)
			}
		}
	}
}

// The node that is asked answers for a node ID without a directory, as the leader would.
func TestReplaceWithoutDirectory(t *testing.T) {
	c := newCluster(t, 2)
	c.start(1)
	c.start(2)
	reserve := api.AdminRequest{Op: api.AdminAdd, Node: 4}
	eventually(t, "node ID 4 is reserved", func() bool {
		return c.nodes[1].Administer(t.Context(), reserve).Code == ""
	})
	for _, n := range c.nodes {
		for id, want := range map[uint64]api.Code{4: "", 5: api.CodeNoSuchMember} {
			r := n.Administer(t.Context(), api.AdminRequest{Op: api.AdminReplace, Node: id})
			if r.Code != want || (r.Outcome == api.Applied && len(r.Members) >= 2) != (want == "") {
				t.Errorf("node ID %d: %+v", id, r)
			}
		}
	}
}
