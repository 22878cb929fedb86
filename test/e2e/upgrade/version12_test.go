package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestVersion12BesideRelease10 lists items from the bottom, and limits a stack. A mixed cluster
// refuses both, and so does a held cluster, which can then still roll back. A list from the top
// works throughout, under a leader of either release.
func TestVersion12BesideRelease10(t *testing.T) {
	t.Parallel()
	released := proc.ReleasedAt(t, proc.Release10).Binary
	c := proc.Start(t, proc.Options{Binary: released, Nodes: 2, Flags: []string{noRepair}})
	awaitClusterVersion(c, api.ItemsEndSince-1)
	current, old := c.Node(1), c.Node(2)
	e2e.MustCall(t, "POST", old.URL()+"/v1/stacks/q/push", "push", `{"values":["a","b"]}`)
	const route = "/v1/stacks/q/items?end="
	wantItems := func(end string, want ...string) {
		t.Helper()
		var got struct{ Values []string }
		read(t, current.URL()+route+end, &got)
		if !slices.Equal(got.Values, want) {
			t.Errorf("the items from the %s are %q, want %q", end, got.Values, want)
		}
	}

	e2e.Upgrade(t, current)
	for _, leader := range c.Nodes {
		e2e.WantExit(t, 0, "leader", "transfer", fmt.Sprint(leader.ID), "--endpoints", leader.HTTP)
		wantNeedsUpgrade(t, "GET", current.URL()+route+"bottom", "")
		wantItems("top", "b", "a")
	}
	wantNoLimits(t, current)
	// Release 0.10 must not ignore the parameter, and list from the top.
	if status, body, _ := e2e.Get(old.URL() + route + "bottom"); status != http.StatusBadRequest {
		t.Errorf("release 0.10 answers %d %s", status, body)
	}

	e2e.RestartAs(old, proc.Binary(t), holdFlag)
	for _, n := range c.Nodes {
		wantNeedsUpgrade(t, "GET", n.URL()+route+"bottom", "")
		wantNoLimits(t, n)
	}
	wantNeedsUpgrade(t, "POST", current.URL()+"/v1/txn",
		`{"then":[{"do":"pop","stack":"q"},{"do":"items","stack":"q","end":"bottom"}]}`)
	wantItems("top", "b", "a")

	// Release 0.10 replays the whole log, so none of the refused writes may have entered it.
	restartBoth := func(binary string) {
		e2e.KillAll(c)
		for _, n := range c.Nodes {
			n.Upgrade(binary)
		}
		e2e.StartAll(c)
	}
	restartBoth(released)
	if got := e2e.Items(t, current.URL(), "q"); !slices.Equal(got, []string{"b", "a"}) {
		t.Errorf("after the rollback, the items are %q", got)
	}
	e2e.WaitEqual(t, c.URLs())

	restartBoth(proc.Binary(t))
	awaitClusterVersion(c, api.ClusterVersion)
	wantItems("bottom", "a", "b")
	wantLimits(t, current)
}

// writeLimitExport writes an export whose second stack has a limit, and returns the file's path.
func writeLimitExport(t *testing.T) string {
	const export = `{"type":"stack","name":"plain","items":["a"]}
{"type":"stack","name":"imported","items":["a","b"],"limit":{"concurrency":1}}
`
	file := filepath.Join(t.TempDir(), "export.jsonl")
	if err := os.WriteFile(file, []byte(export), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// wantNoLimits checks that a node refuses each way to set a limit, and imports no part of a file
// that has a limit.
func wantNoLimits(t *testing.T, n *proc.Node) {
	t.Helper()
	wantNeedsUpgrade(t, "POST", n.URL()+"/v1/stacks/q/limit", `{"concurrency":1}`)
	wantNeedsUpgrade(t, "POST", n.URL()+"/v1/txn",
		`{"then":[{"do":"pop","stack":"q"},{"do":"limit","stack":"q","concurrency":1}]}`)
	out, status := e2e.RunCommand(t, "import", writeLimitExport(t), "--endpoints", n.HTTP)
	if status == 0 || !strings.Contains(out, "limits need cluster version 12") {
		t.Errorf("the import of a limit exits with %d: %s", status, out)
	}
	if got := e2e.Items(t, n.URL(), "plain"); got != nil {
		t.Errorf("the refused import has added %q", got)
	}
}

// wantLimits sets a limit in each way, and checks that it holds back one of two jobs.
func wantLimits(t *testing.T, n *proc.Node) {
	t.Helper()
	e2e.MustCall(t, "POST", n.URL()+"/v1/stacks/q/limit", "limit", `{"concurrency":1}`)
	e2e.MustCall(t, "POST", n.URL()+"/v1/txn", "step", `{"then":[
		{"do":"limit","stack":"step","concurrency":1},
		{"do":"push","stack":"step","values":["a","b"]}]}`)
	e2e.WantExit(t, 0, "import", writeLimitExport(t), "--endpoints", n.HTTP)
	c := e2e.NewClient(t, proc.Timeout, n.URL())
	for _, stack := range []string{"q", "step", "imported"} {
		batch, err := c.ReserveMany(t.Context(), []string{stack}, 2, client.ReserveOptions{})
		if err != nil || len(batch.Items) != 1 {
			t.Errorf("a reserve gets %d jobs of %s, want 1 (%v)", len(batch.Items), stack, err)
		}
	}
}

// wantNeedsUpgrade checks that a request is refused with needs_upgrade. It retries other server
// errors, which an election can cause.
func wantNeedsUpgrade(t *testing.T, method, url, request string) {
	t.Helper()
	poll.Eventually(t, "needs_upgrade from "+url, func() bool {
		status, body := e2e.CallOnce(nil, "", method, url, request)
		if status != 0 && status < http.StatusInternalServerError {
			t.Fatalf("%s %s gets %d %s, want needs_upgrade", method, url, status, body)
		}
		return status == http.StatusServiceUnavailable && strings.Contains(body, `"needs_upgrade"`)
	})
}
