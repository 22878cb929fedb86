package statuscmd

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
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
	rejects.RejectsToken = true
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
		o := viewOf(c.nodes...)
		o.Judge()
		o.Warnings = o.CompareNodes()
		var out strings.Builder
		o.printWarnings(&out)
		if got := out.String(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") ||
			!o.FullyHealthy() {
			t.Errorf("got %q, healthy: %v; want %q", got, o.FullyHealthy(), c.want)
		}
	}
}
