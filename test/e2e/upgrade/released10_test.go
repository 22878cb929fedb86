package upgrade

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedV11 is the data that needs cluster version 11.
type expectedV11 struct {
	Queues  uniqueQueues
	Replies recordedReplies
}

// checkReads compares the queues, their jobs and their kept names.
func (want *expectedV11) checkReads(t *testing.T, n *proc.Node, restored bool) {
	want.Queues.check(t, n, restored)
	for stack, queue := range want.Queues {
		queue.checkNames(t, n, stack, restored)
	}
}

// check compares each node with the expected state, and writes to the last.
func (want *expectedV11) check(t *testing.T, c *proc.Cluster, restored bool) {
	last := c.Nodes[len(c.Nodes)-1]
	// The retries come first, so that the reads show that they have freed no name that was kept anew.
	want.Replies.check(t, last)
	for _, n := range c.Nodes {
		want.checkReads(t, n, restored)
	}
	for stack, queue := range want.Queues {
		queue.checkFrees(t, last, stack)
	}
}

// checkImportedNames checks a node that has imported the file details.jsonl in dir.
func (want *expectedV11) checkImportedNames(t *testing.T, n *proc.Node, dir string) {
	for stack, queue := range want.Queues.withExportedTTLs(t, dir) {
		queue.checkNames(t, n, stack, true, "job")
		queue.checkFrees(t, n, stack)
	}
}

// checkFrees pushes each name again, and then cancels and frees it.
func (q uniqueQueue) checkFrees(t *testing.T, n *proc.Node, stack string) {
	route := e2e.Route(n, "stacks", stack)
	for name, job := range q.Jobs {
		state := job["state"]
		var push struct{ Duplicate bool }
		post(t, route+"/push", map[string]any{"values": []string{"again"}, "unique": name}, &push)
		if isTaken := state != nil && state != "dead"; push.Duplicate != isTaken {
			t.Errorf("the job %q of %q is %v, and another push gets %+v", name, stack, state, push)
		}
		var cancel map[string]any
		post(t, route+"/cancel", map[string]any{"unique": name, "free": true}, &cancel)
		_, isKept := q.Kept[name]
		if cancel["cancelled"] != (state == "delayed") || cancel["freed"] != isKept {
			t.Errorf("the job %q of %q is %v, and its cancel gets %v", name, stack, state, cancel)
		}
	}
	if row := queueRow(t, n, stack); row["delayed"] != 0.0 || row["kept"] != 0.0 {
		t.Errorf("after the cancels, the queue has delayed jobs or kept names: %v", row)
	}
}
