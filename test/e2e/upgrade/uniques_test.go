package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// enqueueRound enqueues 150 new jobs, among which the first one comes again, and checks the
// results. It uses a new client, which has yet to learn whether the cluster has the field uniques.
func enqueueRound(t *testing.T, endpoints []string, round int) error {
	c, err := client.New(client.Options{Endpoints: endpoints, Timeout: proc.Timeout})
	if err != nil {
		return err
	}
	defer c.Close()
	var names []string
	for i := range jobsInARound {
		names = append(names, fmt.Sprint(round, "-", i))
	}
	const repeatedAt = 140
	names = slices.Insert(names, repeatedAt, names[0])
	results, err := client.NewJobs[string](c, "bulk").EnqueueMany(t.Context(), names,
		func(name string) client.EnqueueOptions {
			return client.EnqueueOptions{Unique: name, Keep: time.Hour}
		})
	if err != nil {
		return err
	}
	var last uint64
	for i, r := range results {
		if i == repeatedAt && r.Duplicate && r.Job == results[0].Job {
			continue
		}
		if i == repeatedAt || r.Duplicate || r.Job <= last {
			return fmt.Errorf("job %d has the result %+v", i, r)
		}
		last = r.Job
	}
	return nil
}

const jobsInARound = 150

// TestUniquesThroughTheUpgradeFrom11 calls EnqueueMany without a pause, while a cluster of release
// 0.11 goes to this build with the hold, and then for good.
func TestUniquesThroughTheUpgradeFrom11(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Binary: proc.ReleasedAt(t, proc.Release11).Binary})
	awaitClusterVersion(c, 12)
	var rounds atomic.Int64
	var isStopped atomic.Bool
	var load sync.WaitGroup
	stop := func() {
		isStopped.Store(true)
		load.Wait()
	}
	defer stop()
	endpoints := c.URLs()
	load.Go(func() {
		for round := 0; !isStopped.Load(); round++ {
			first := round % len(endpoints)
			rotated := slices.Concat(endpoints[first:], endpoints[:first])
			if err := enqueueRound(t, rotated, round); err != nil {
				t.Errorf("round %d: %v", round, err)
				return
			}
			rounds.Add(1)
			time.Sleep(20 * time.Millisecond)
		}
	})
	// wantReplies checks each node, after the load has had a round at each.
	wantReplies := func(want string) {
		t.Helper()
		target := rounds.Load() + 4
		poll.Eventually(t, "the load goes on", func() bool {
			return rounds.Load() >= target || t.Failed()
		})
		for _, n := range c.Nodes {
			_, body, _ := e2e.CallJSON(t, "POST", e2e.Route(n, "stacks", "direct")+"/push", client.NewKey(),
				`{"values":["1","2"],"uniques":["a","a"]}`)
			if !strings.Contains(body, want) {
				t.Errorf("node %d answers %s, want %s", n.ID, body, want)
			}
		}
	}
	const refused = `"code":"unknown_field"`
	wantReplies(refused)
	for _, n := range c.Nodes {
		e2e.RestartAs(n, proc.Binary(t), holdFlag)
		wantReplies(refused)
	}
	e2e.WantExit(t, 4, "size", "direct", "--endpoints", c.Node(1).HTTP)
	for _, n := range c.Nodes {
		e2e.RestartAs(n, proc.Binary(t))
	}
	awaitClusterVersion(c, api.ClusterVersion)
	wantReplies(`"duplicates":[`)
	stop()

	var want []string
	for i := range int(rounds.Load()) * jobsInARound {
		want = append(want, fmt.Sprintf(`"%d-%d"`, i/jobsInARound, i%jobsInARound))
	}
	got := e2e.Items(t, c.Node(1).URL(), "bulk")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the stack has %d jobs, want %d", len(got), len(want))
	}
	t.Logf("%d calls have enqueued %d jobs", rounds.Load(), len(got))
	e2e.WaitEqual(t, c.URLs())
}
