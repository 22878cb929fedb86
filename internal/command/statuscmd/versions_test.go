package statuscmd

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// While nodes get a new release, status shows which node has which.
func TestVersionsInStatus(t *testing.T) {
	shown := func(program string, versions ...api.Application) string {
		o := &ClusterView{}
		for i, v := range versions {
			n := upVoter(uint64(i+1), "follower", api.HealthOK, 9, "aa")
			n.Status.Engine = "native"
			n.Status.Version = "v1"
			n.Status.Application = v
			o.Nodes = append(o.Nodes, n)
		}
		o.Nodes[0].Status.Version = program
		o.Nodes = append(o.Nodes, downVoter(9))
		var b strings.Builder
		o.print(&b)
		return b.String()
	}
	for _, c := range []struct {
		got  string
		want []string
		not  string
	}{
		{shown("v1", api.Application{}, api.Application{}), []string{"HEALTH\n", "ok\n"}, "VERSION"},
		{shown("v1", api.Application{State: 1, Program: 2}, api.Application{State: 1, Program: 1}),
			[]string{"HEALTH       VERSION\n", "ok           1 (supports 2)\n", "ok           1\n",
				"unreachable  -\n", "upgrade: version 2 becomes active once all members support it; " +
					"waiting for a newer release on node 2"},
			"release v"},
		{shown("v1", api.Application{State: 1, Program: 1, Lacks: "node 2 lacks cancel"},
			api.Application{State: 1, Program: 1}),
			[]string{"upgrade: node 2 lacks cancel, so clients cannot use that feature yet"}, "release v"},
		{shown("v1", api.Application{State: 1, Program: 1, Lacks: "node 2 lacks cancel", Held: true},
			api.Application{State: 1, Program: 1}),
			[]string{"upgrade: node 2 lacks cancel, so clients cannot use that feature yet\nupgrade: on " +
				"hold"},
			"release v"},
		{shown("v2", api.Application{State: 2, Program: 2}, api.Application{State: 2, Program: 2}),
			[]string{"ok           2        release v2\n", "ok           2        release v1\n"},
			"upgrade:"},
	} {
		for _, want := range c.want {
			if !strings.Contains(c.got, want) {
				t.Errorf("there is no %q in\n%s", want, c.got)
			}
		}
		if strings.Contains(c.got, c.not) {
			t.Errorf("there is %q in\n%s", c.not, c.got)
		}
	}
}
