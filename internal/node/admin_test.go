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
