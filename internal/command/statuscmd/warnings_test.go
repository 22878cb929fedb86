package statuscmd

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

func TestTokensWarning(t *testing.T) {
	node := func(id uint64, role, digest string) NodeView {
		n := upVoter(id, role, api.HealthOK, 9, "aa")
		n.Status.TokensDigest = digest
		return n
	}
	leader := node(1, "leader", "d1")
	rejects := NodeView{ID: 2, Voter: true, Reported: true}
	hidden := rejects
	rejects.Error = httpclient.ErrUnauthenticated.Error()
	for _, c := range []struct {
		want  string
		nodes []NodeView
	}{
		{"", []NodeView{leader, node(2, "follower", "d1")}},
		{"", []NodeView{leader, hidden}},
		{"", []NodeView{node(1, "leader", ""), node(2, "follower", "")}},
		{"(nodes 1 and 3: digest d1; node 2: digest d2)",
			[]NodeView{leader, node(2, "follower", "d2"), node(3, "follower", "d1")}},
		{"node 2: no tokens file", []NodeView{leader, node(2, "follower", "")}},
		{"node 2: your token is unknown", []NodeView{leader, rejects}},
	} {
		o := &ClusterView{Nodes: c.nodes}
		o.judge()
		o.Warnings = o.compareNodes()
		var out strings.Builder
		o.printWarnings(&out)
		if got := out.String(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") ||
			!o.fullyHealthy() {
			t.Errorf("got %q, healthy: %v; want %q", got, o.fullyHealthy(), c.want)
		}
	}
}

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
		for _, other := range []NodeView{leader, downVoter(2)} {
			o := &ClusterView{Nodes: []NodeView{restored, other}}
			o.judge()
			got, next := o.oldClusterWarning(), o.advise("drystone", false)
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
