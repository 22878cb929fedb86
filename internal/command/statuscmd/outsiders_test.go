package statuscmd

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

func TestCheckNeedsOneCluster(t *testing.T) {
	leader := upVoter(1, "leader", api.HealthOK, 9, "aa")
	alone := upVoter(1, "leader", api.HealthOK, 9, "aa")
	alone.Status.Warn(warning.NodeAlone, "alone")
	waiting := NodeView{ID: 2, Status: &api.Status{Health: api.HealthBootstrapping}}
	removed := NodeView{ID: 2, Status: &api.Status{Health: api.HealthQuarantined, ClusterID: "c1"}}
	rejected := NodeView{ID: 2, Status: &api.Status{
		Health: api.HealthBootstrapping, Members: []api.MemberStatus{{ID: 1}, {ID: 2}, {ID: 3}},
	}}
	for _, c := range []struct {
		name    string
		nodes   []NodeView
		verdict string
		passes  bool
	}{
		{"a rejected founder", []NodeView{leader, rejected}, "degraded", false},
		{"only the lone node responds", []NodeView{alone}, "degraded", false},
		{"a node that waits to be added", []NodeView{leader, waiting}, "ok", false},
		{"a removed node", []NodeView{leader, removed}, "ok", true},
	} {
		o := &ClusterView{Nodes: c.nodes}
		o.judge()
		if o.Verdict != c.verdict || o.fullyHealthy() != c.passes {
			t.Errorf("%s: the verdict is %s, and the check passes: %t", c.name, o.Verdict, o.fullyHealthy())
		}
		advice := o.advise("drystone", false)
		if strings.Contains(advice, "--join") != (c.verdict == "degraded") {
			t.Errorf("%s: the advice is %q", c.name, advice)
		}
	}
}
