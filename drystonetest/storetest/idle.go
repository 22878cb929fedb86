package storetest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/drystone-store/drystone/client"
)

// maxPageRows is the largest page of a list that the store returns.
const maxPageRows = 1000

// WaitIdle waits until the workers have finished the jobs that are due: until none of the stacks
// has a waiting or reserved job. Without arguments, it waits for all stacks. It does not wait for
// jobs that are delayed, dead or in a paused stack. So after a failure, it returns while the job
// waits for its retry.
//
// It fails the test after 30 seconds, as when a stack has no worker. It cannot see the running jobs
// of a Redis library, which keeps them outside its lists.
func (s *Store) WaitIdle(stacks ...string) {
	s.t.Helper()
	deadline := time.Now().Add(s.idleTimeout)
	for {
		queues, _, err := s.listQueues(context.Background())
		if err != nil {
			s.t.Fatalf("storetest: WaitIdle cannot read the queues: %v", err)
		}
		busy := slices.IndexFunc(queues, func(q client.Queue) bool {
			return hasWork(q) && (len(stacks) == 0 || slices.Contains(stacks, q.Name))
		})
		if busy < 0 {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("storetest: after %v, stack %q still has %d waiting and %d running jobs; start "+
				"a worker for it, or pass WaitIdle only the stacks that have one",
				s.idleTimeout, queues[busy].Name, queues[busy].Waiting, queues[busy].Reserved)
		}
		time.Sleep(pollInterval)
	}
}

func hasWork(q client.Queue) bool { return q.Reserved > 0 || q.Waiting > 0 && !q.Paused }

// listQueues returns all queues, and the log index that the first page reflects. Each page shows
// one moment, so a job that enqueues its successor in another stack of the page is never missed in
// both.
func (s *Store) listQueues(ctx context.Context) (queues []client.Queue, index uint64, err error) {
	o := client.ListOptions{Limit: maxPageRows}
	for {
		page, err := s.client.ListQueues(ctx, o)
		queues = append(queues, page.Queues...)
		index = cmp.Or(index, page.Index)
		if err != nil || page.Next == "" {
			return queues, index, err
		}
		o.After = page.Next
	}
}
