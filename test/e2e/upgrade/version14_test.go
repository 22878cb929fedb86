package upgrade

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// wantNoGroups checks that a node refuses groups, and adds no plain job in their place.
func wantNoGroups(t *testing.T, n *proc.Node) {
	t.Helper()
	c, err := client.New(client.Options{
		Endpoints: []string{n.URL()}, Fixed: true, Timeout: proc.Timeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, jobs := t.Context(), client.NewJobs[int](c, "g")
	wantRefusal := func(_ any, err error) {
		t.Helper()
		if !errors.Is(err, client.ErrNeedsUpgrade) || !errors.Is(err, client.ErrNotApplied) ||
			!strings.Contains(err.Error(), "cluster version 14") {
			t.Errorf("node %d: got %v, want ErrNeedsUpgrade for version 14", n.ID, err)
		}
	}
	wantRefusal(jobs.Enqueue(ctx, 1, client.EnqueueOptions{Group: "a"}))
	wantRefusal(jobs.Enqueue(ctx, 1, client.EnqueueOptions{Group: "a", Unique: "u"}))
	wantRefusal(jobs.EnqueueMany(ctx, []int{1, 2}, func(i int) client.EnqueueOptions {
		return client.EnqueueOptions{Group: "a", GroupConcurrency: 1, Unique: fmt.Sprint(i)}
	}))
	// In a mixed cluster, an upgraded node names the route in place of the version.
	_, err = c.ListGroups(ctx, "g", client.ListGroupsOptions{Largest: true})
	if !errors.Is(err, client.ErrNeedsUpgrade) {
		t.Errorf("node %d: got %v for the list of groups, want ErrNeedsUpgrade", n.ID, err)
	}
	wantRefusal(c.CancelGroup(ctx, "g", "a", client.WriteOptions{}))
	for _, command := range []string{
		"push g v --group a --delay 1h",
		`txn {"then":[{"do":"push","stack":"g","value":"v","group":"a"}]}`,
	} {
		out := e2e.WantExit(t, 1, append(strings.Fields(command), "--endpoints", n.HTTP)...)
		if !strings.Contains(out, "cluster version 14") {
			t.Errorf("node %d answers %s with %s", n.ID, command, out)
		}
	}
	status, body, _ := e2e.Post(e2e.Route(n, "stacks", "g")+"/push?group=a", "", "v")
	if !strings.Contains(body, `"outcome":"not_applied"`) {
		t.Errorf("node %d answers the parameter group with %d %s", n.ID, status, body)
	}
	if _, err := c.Size(ctx, "g", client.ReadOptions{}); !errors.Is(err, client.ErrNoSuchStack) {
		t.Errorf("node %d: got %v, but no push may have created the stack", n.ID, err)
	}
}

// TestVersion14RefusesGroupsUntilTheUpgrade takes a cluster of release 0.12 through a mix of
// releases, then through the hold of one node, and then forward for good.
func TestVersion14RefusesGroupsUntilTheUpgrade(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Binary: proc.ReleasedAt(t, proc.Release12).Binary})
	awaitClusterVersion(c, 13)
	wantAllRefuse := func() {
		c.WaitLeader()
		var checks sync.WaitGroup // a refusal can take seconds
		for _, n := range c.Nodes {
			checks.Go(func() {
				t.Run(fmt.Sprint("node ", n.ID), func(t *testing.T) { wantNoGroups(t, n) })
			})
		}
		checks.Wait()
	}
	e2e.Upgrade(t, c.Node(1))
	e2e.Upgrade(t, c.Node(2))
	wantAllRefuse()
	e2e.RestartAs(c.Node(3), proc.Binary(t), holdFlag)
	wantAllRefuse()
	awaitClusterVersion(c, 13)

	e2e.Upgrade(t, c.Node(3))
	awaitClusterVersion(c, api.ClusterVersion)
	for _, n := range c.Nodes {
		e2e.WantExit(t, 0, "push", "g", "v", "--group", "a", "--endpoints", n.HTTP)
	}
	out := e2e.WantExit(t, 0, "groups", "g", "--json", "--endpoints", c.Node(1).HTTP)
	if !strings.Contains(out, `{"name":"a","waiting":3,"parked":2,`) {
		t.Errorf("the groups are %s", out)
	}
	e2e.WaitEqual(t, c.URLs())
}

// TestVersion14ExportIsRefusedByRelease12 checks that no mix of releases drops the groups of an
// export, or its parked jobs, without an error.
func TestVersion14ExportIsRefusedByRelease12(t *testing.T) {
	t.Parallel()
	released := proc.ReleasedAt(t, proc.Release12).Binary
	source := proc.Start(t, proc.Options{Nodes: 1})
	awaitClusterVersion(source, api.ClusterVersion)
	from := source.Node(1)
	target := proc.Start(t, proc.Options{Nodes: 1, Binary: released})
	awaitClusterVersion(target, 13)
	wantFailure := func(want, binary string, n *proc.Node, args ...string) {
		t.Helper()
		out, err := exec.Command(binary, append(args, "--endpoints", n.HTTP)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%q: %v, want a failure with %q:\n%s", args, err, want, out)
		}
	}
	for stack, push := range map[string]string{
		"waiting": "v", "parked": "v w", "delayed": "v --delay 1h",
	} {
		e2e.WantExit(t, 0, strings.Fields(
			fmt.Sprint("push ", stack, " ", push, " --group a --endpoints ", from.HTTP))...)
		file := filepath.Join(t.TempDir(), "export.jsonl")
		lines := e2e.WantExit(t, 0, "export", "--name", stack, "--endpoints", from.HTTP)
		if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
		wantFailure(`unknown field "group`, released, target.Node(1), "import", file)
		wantFailure("cluster version 14", proc.Binary(t), target.Node(1), "import", file)
		e2e.WantExit(t, 4, "size", stack, "--endpoints", target.Node(1).HTTP)
	}
	wantFailure("--delayed now", released, from, "export", "--name", "parked", "--format", "resp")
}
