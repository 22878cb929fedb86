package faults

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// The commands of work and lock get the endpoints and token of their supervisor, unless the
// caller's DRYSTONE_ENDPOINTS may name another cluster.
func TestSupervisedCommandsCluster(t *testing.T) {
	t.Parallel()
	local := proc.Start(t, proc.Options{Nodes: 2})
	first, second := local.Node(1), local.Node(2)
	first.WaitStatus("the members' addresses", func(s api.Status) bool {
		return len(s.Members) == 2 && s.Members[0].HTTP != "" && s.Members[1].HTTP != ""
	})
	// On its own machine, this node has the address that the second node has here.
	remote := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--advertise-http", second.HTTP}})
	tunnel := remote.Node(1)

	for name, c := range map[string]struct {
		endpoints, variable string
		isOtherCluster      bool
	}{
		"member":       {first.URL(), second.HTTP, false},
		"tunnel":       {tunnel.URL(), second.HTTP, true},
		"same tunnel":  {tunnel.URL(), tunnel.HTTP, false},
		"not a member": {first.URL(), tunnel.HTTP, true},
	} {
		want := c.endpoints + " ours"
		if c.isOtherCluster {
			want = c.variable + " theirs"
		}
		e2e.WantExit(t, 0, "--endpoints", c.endpoints, "push", "jobs", "job")
		for _, supervisor := range []string{"work jobs --until-empty", "lock migrate"} {
			args := strings.Fields("--token ours --endpoints " + c.endpoints + " " + supervisor)
			args = append(args, "--", "sh", "-c", "echo $DRYSTONE_ENDPOINTS $DRYSTONE_TOKEN")
			command := exec.CommandContext(t.Context(), proc.Binary(t), args...)
			command.Env = append(os.Environ(), "DRYSTONE_ENDPOINTS="+c.variable, "DRYSTONE_TOKEN=theirs")
			var stderr strings.Builder
			command.Stderr = &stderr
			out, err := command.Output()
			// The fallbacks come first if the supervisor's node has failed a call.
			if err != nil || !strings.HasSuffix(string(out), want+"\n") {
				t.Errorf("%s: the command of %s has %q, want %q: %v", name, supervisor, out, want, err)
			}
			if strings.Contains(stderr.String(), "names other nodes") != c.isOtherCluster {
				t.Errorf("%s: %s prints %q", name, supervisor, &stderr)
			}
		}
	}
}
