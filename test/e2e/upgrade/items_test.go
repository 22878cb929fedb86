package upgrade

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestItemsEndBesideRelease10 lists items from the bottom. A mixed cluster refuses that under a
// leader of either release, and so does a held cluster. A list from the top works throughout.
func TestItemsEndBesideRelease10(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{
		Binary: proc.ReleasedAt(t, proc.Release10).Binary, Nodes: 2, Flags: []string{noRepair},
	})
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
	// Release 0.10 must not ignore the parameter, and list from the top.
	if status, body, _ := e2e.Get(old.URL() + route + "bottom"); status != http.StatusBadRequest {
		t.Errorf("release 0.10 answers %d %s", status, body)
	}

	e2e.RestartAs(old, proc.Binary(t), holdFlag)
	for _, n := range c.Nodes {
		wantNeedsUpgrade(t, "GET", n.URL()+route+"bottom", "")
	}
	wantNeedsUpgrade(t, "POST", current.URL()+"/v1/txn",
		`{"then":[{"do":"pop","stack":"q"},{"do":"items","stack":"q","end":"bottom"}]}`)
	wantItems("top", "b", "a")

	e2e.Upgrade(t, old)
	awaitClusterVersion(c, api.ClusterVersion)
	wantItems("bottom", "a", "b")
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
