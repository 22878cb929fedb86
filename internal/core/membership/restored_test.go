package membership

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// TestRestoredInsteadOfJoin: nodes that still have --join form the restored cluster all the same.
func TestRestoredInsteadOfJoin(t *testing.T) {
	cluster := map[uint64]string{1: "a:1", 2: "b:1"}
	var nodes []*Membership
	for node, origin := range []storage.Origin{{Cluster: strings.Repeat("0d", 16), Index: 3}, {}} {
		id := storage.Identity{Node: uint64(node + 1), Incarnation: fmt.Sprintf("%032x", node+1)}
		id.Origin = origin
		m := start(pledged(id), Config{
			Hello: wire.Hello{Peer: cluster[id.Node], Knows: api.ClusterVersion}, Cluster: cluster,
			SkipsLineup: true,
			Join:        []string{cluster[3-id.Node]},
		})
		m.Begin()
		nodes = append(nodes, m)
	}
	handshake(t, nodes[0], nodes[1])
	a, b := nodes[0].Effects().Save, nodes[1].Effects().Save
	if a == nil || b == nil || a.Cluster != b.Cluster || b.Origin.Index != 3 {
		t.Errorf("the nodes save %+v and %+v", a, b)
	}
}
