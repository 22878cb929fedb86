package clusterview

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
	waiting := Node{ID: 2, Status: &api.Status{Health: api.HealthBootstrapping}}
	removed := Node{ID: 2, Status: &api.Status{Health: api.HealthQuarantined, ClusterID: "c1"}}
	rejected := Node{ID: 2, Status: &api.Status{
		Health: api.HealthBootstrapping, Members: []api.MemberStatus{{ID: 1}, {ID: 2}, {ID: 3}},
	}}
	for _, c := range []struct {
		name    string
		nodes   []Node
		verdict string
		passes  bool
	}{
		{"a rejected founder", []Node{leader, rejected}, "degraded", false},
		{"only the lone node responds", []Node{alone}, "degraded", false},
		{"a node that waits to be added", []Node{leader, waiting}, "ok", false},
		{"a removed node", []Node{leader, removed}, "ok", true},
	} {
		o := &View{Nodes: c.nodes}
		o.Judge()
		if o.Verdict != c.verdict || o.FullyHealthy() != c.passes {
			t.Errorf("%s: the verdict is %s, and the check passes: %t", c.name, o.Verdict, o.FullyHealthy())
		}
		advice := o.Advise(Operator{Command: "drystone"})
		if strings.Contains(advice, "--join") != (c.verdict == "degraded") {
			t.Errorf("%s: the advice is %q", c.name, advice)
		}
	}
}
