package upgrade

import (
	"maps"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedV13 is the data that needs cluster version 13.
type expectedV13 struct {
	Objects recordedObjects
	Queues  uniqueQueues
	Limits  limitedQueues
	Replies recordedReplies
}

// check compares each node with the expected state, and writes to the last.
func (want *expectedV13) check(t *testing.T, c *proc.Cluster, restored bool) {
	last := c.Nodes[len(c.Nodes)-1]
	// The retries come first, so that the reads show that they have added no job.
	want.Replies.check(t, last)
	for _, n := range c.Nodes {
		want.checkReads(t, n, restored)
		for stack, queue := range want.Queues {
			queue.checkNames(t, n, stack, restored)
		}
	}
	for stack, queue := range want.Queues {
		queue.checkDuplicates(t, last, stack, false)
	}
	want.Limits.check(t, c, restored)
}

// checkReads compares the objects and the queues. Its arguments are those of recordedQueue.check.
func (want *expectedV13) checkReads(t *testing.T, n *proc.Node, leasesEnded bool, lost ...string) {
	want.Objects.check(t, n, "/v13/within")
	want.Queues.check(t, n, leasesEnded, lost...)
}

// checkImportedNames checks a node that has imported the file details.jsonl in dir.
func (want *expectedV13) checkImportedNames(t *testing.T, n *proc.Node, dir string) {
	for stack, queue := range want.Queues.withExportedTTLs(t, dir) {
		queue.checkNames(t, n, stack, true, "job")
		queue.checkDuplicates(t, n, stack, true)
	}
}

// checkDuplicates pushes all names again in one request. The reply must list each name that is
// taken, with the job that has it. An export has no IDs, so an imported job may have any.
func (q uniqueQueue) checkDuplicates(t *testing.T, n *proc.Node, stack string, isImported bool) {
	type duplicate struct {
		Position int
		Job      float64
	}
	names := slices.Sorted(maps.Keys(q.Jobs))
	var want []duplicate
	for i, name := range names {
		if len(q.Jobs[name]) > 0 {
			id, _ := q.Jobs[name]["job"].(float64)
			want = append(want, duplicate{Position: i, Job: id})
		}
	}
	var got struct{ Duplicates []duplicate }
	post(t, e2e.Route(n, "stacks", stack)+"/push",
		map[string]any{"values": slices.Repeat([]string{"again"}, len(names)), "uniques": names}, &got)
	isSame := func(a, b duplicate) bool {
		// This name has two jobs. The first was recorded, and the second has the name.
		hasTwoJobs := names[b.Position] == "pushed during its run"
		return a.Position == b.Position && (a.Job == b.Job || hasTwoJobs || isImported)
	}
	if !slices.EqualFunc(got.Duplicates, want, isSame) {
		t.Errorf("a push of %.20q to %q has the duplicates %v, want %v", names, stack, got.Duplicates,
			want)
	}
}
