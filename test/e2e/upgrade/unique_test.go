package upgrade

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// wantNoUniqueJobs checks that a node refuses unique jobs, and adds no plain job in their place.
func wantNoUniqueJobs(t *testing.T, n *proc.Node, hasTransactions bool) {
	t.Helper()
	commands := []string{
		"push u v --unique a", "push u v --unique a --keep 1h --delay 1h", "job u a",
		"cancel u --unique a",
	}
	if hasTransactions {
		commands = append(commands, `txn {"then":[{"do":"push","stack":"u","value":"v","unique":"a"}]}`)
	}
	for _, command := range commands {
		out := e2e.WantExit(t, 1, append(strings.Fields(command), "--json", "--endpoints", n.HTTP)...)
		if !strings.Contains(out, `"needs_upgrade"`) {
			t.Errorf("%s: %s", command, out)
		}
	}
	e2e.WantExit(t, 4, "size", "u", "--endpoints", n.HTTP)
}

func TestUniqueJobsAtOlderReleases(t *testing.T) {
	slow.Nightly(t)
	for _, release := range []string{
		proc.Release01, proc.Release02, proc.Release03, proc.Release04, proc.Release05,
		proc.Release06, proc.Release07,
	} {
		t.Run(release, func(t *testing.T) {
			c := proc.Start(t, proc.Options{Nodes: 1, Binary: proc.ReleasedAt(t, release).Binary})
			wantNoUniqueJobs(t, c.Node(1), release != proc.Release01)
		})
	}
}

// TestWorkAcrossRelease08 runs this build's worker against a node of release 0.8 and through its
// upgrade, and then the worker of 0.8 on unique jobs.
func TestWorkAcrossRelease08(t *testing.T) {
	t.Parallel()
	old := proc.ReleasedAt(t, proc.Release08).Binary
	n := proc.Start(t, proc.Options{Nodes: 1, Binary: old}).Node(1)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	run := func(binary, script, want string) {
		t.Helper()
		cmd := exec.CommandContext(ctx, "sh", "-ec", script, binary)
		cmd.Env = append(os.Environ(), "DRYSTONE_ENDPOINTS="+n.URL())
		cmd.Stderr = t.Output()
		cmd.WaitDelay = time.Second
		if out, err := cmd.Output(); err != nil || string(out) != want {
			t.Fatalf("%s: %v\ngot  %q\nwant %q", script, err, out, want)
		}
	}
	const push = `"$0" push q 0 1 >&2;`
	const work = `"$0" work q --until-empty --backoff 0 --max-deliveries 2 -- ` +
		`sh -c 's=$(cat); printf $s; exit $s'`
	wantNoUniqueJobs(t, n, true)
	run(proc.Binary(t), push+work, "011")

	n.Stop()
	n.Upgrade(proc.Binary(t))
	n.Start(holdFlag)
	n.WaitReady()
	run(proc.Binary(t), push+work, "011")

	// The worker's label has stayed out of the log, so release 0.8 can still replay it.
	e2e.RestartAs(n, old)
	n.WaitReady()
	run(old, `"$0" size q.dead`, "2\n")

	e2e.Upgrade(t, n)
	n.WaitStatus("version 10", func(s api.Status) bool { return s.ClusterVersion >= api.UniqueSince })
	run(proc.Binary(t), `for s in 0 1; do "$0" push q $s --unique $s --keep 1h; done`, "1\n2\n")
	run(old, work, "011")
	run(proc.Binary(t), `for s in 0 1; do "$0" job q $s | cut -f2; done`, "done\ndead\n")
}
