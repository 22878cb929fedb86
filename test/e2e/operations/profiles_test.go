package operations

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

func TestProfilesNeedAdminButNoMajority(t *testing.T) {
	t.Parallel()
	f := newTokenFile(t, "root --role admin", "shop --role write", "copy --role backup")
	n := proc.New(t, proc.Options{Flags: []string{"--tokens", f.path}}).Node(1)
	n.Start()
	poll.Eventually(t, "the node listens", func() bool {
		status, _, _ := e2e.Get(n.URL() + "/livez")
		return status == http.StatusOK
	})
	for token, want := range map[string]int{"": 401, "shop": 403, "copy": 403, "root": 200} {
		for _, name := range []string{"profile?seconds=1", "heap", "allocs", "goroutine"} {
			r := f.request(token, http.MethodGet, n.URL()+"/debug/pprof/"+name, "")
			r.Body.Close()
			if r.StatusCode != want {
				t.Errorf("%s as %q: status %d, want %d", name, token, r.StatusCode, want)
			}
		}
	}
}

// TestProfilesOfLoadedLeader is nightly because `go tool pprof` is compiled on its first use.
func TestProfilesOfLoadedLeader(t *testing.T) {
	slow.Nightly(t)
	t.Setenv("PPROF_TMPDIR", t.TempDir())
	if out, err := exec.Command("go", "tool", "-n", "pprof").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	leader := proc.Start(t, proc.Options{Flags: []string{"--election", "2s"}}).WaitLeader()
	term := func() uint64 {
		return leader.WaitStatus("a status", func(api.Status) bool { return true }).Term
	}
	before := term()
	writer := e2e.NewClient(t, proc.Timeout, leader.URL())
	repeatConcurrently(t, 16, func(int) func() {
		return func() {
			values := [][]byte{make([]byte, 1024)}
			_, err := writer.Push(t.Context(), "jobs", values, client.PushOptions{})
			if err != nil && t.Context().Err() == nil {
				t.Error(err)
			}
		}
	})
	for _, c := range []struct{ name, want string }{
		{"profile?seconds=6", "Type: cpu"}, // longer than the timeouts of a request and its header
		{"heap?gc=1", "Type: inuse_space"},
		{"allocs", "Type: alloc_space"},
		{"goroutine", "Type: goroutine"},
	} {
		url := leader.URL() + "/debug/pprof/" + c.name
		out, err := exec.Command("go", "tool", "pprof", "-top", url).CombinedOutput()
		text := string(out)
		if err != nil || !strings.Contains(text, c.want) || !strings.Contains(text, "internal/node.") {
			t.Errorf("%s: %v: %s", c.name, err, out)
		}
	}
	if after := term(); after != before {
		t.Errorf("the term went from %d to %d", before, after)
	}
}
