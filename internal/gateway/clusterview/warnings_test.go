package clusterview

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// The warning depends on the wording of a refusal, so the test uses the real one.
func TestOldClusterWarning(t *testing.T) {
	old := strings.Repeat("a", 32)
	for _, origin := range []string{old, strings.Repeat("b", 32)} {
		restored := upVoter(1, "follower", api.HealthBootstrapping, 0, "")
		restored.Status.ClusterID = ""
		restored.Status.Reason = members.CheckOrigin(
			wire.Hello{Node: 1, Origin: origin}, wire.Hello{Node: 2, Cluster: old}).Detail
		harmless, _, _ := strings.Cut(restored.Status.Reason, "To add node 2")
		if !strings.Contains(harmless, "member replace 1") {
			t.Errorf("the reason is %q", restored.Status.Reason)
		}
		leader := upVoter(2, "leader", api.HealthOK, 9, "aa")
		for _, other := range []Node{leader, downVoter(2)} {
			o := &View{Nodes: []Node{restored, other}}
			o.Judge()
			got, next := o.oldClusterWarning(), o.Advise(Operator{Command: "drystone"})
			if !strings.Contains(got, "will be lost") || next != "" {
				t.Errorf("restored from %s: warning %q, advice %q", origin, got, next)
			}
			// The way that keeps the running cluster comes before the one that gives it up.
			harmless, _, _ := strings.Cut(got, "complete the restore")
			if !strings.Contains(harmless, "member replace 1") {
				t.Errorf("restored from %s: warning %q", origin, got)
			}
		}
	}
}
