package limits

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	groupsJobs     = flag.Int("groups.jobs", 1_000_000, "jobs of each shape in TestGroupsAtScale")
	groupsElection = flag.String("groups.election", "3s",
		"its election timeout; a node's default of 300ms needs a quiet machine")
)

// TestGroupsAtScale gives three nodes a million groups, and then a million jobs in one group. They
// save a snapshot of each state, list the largest groups, cancel a group, and delete the stack.
// The term stays, and the deletion frees all that the quota has counted.
func TestGroupsAtScale(t *testing.T) {
	slow.Nightly(t)
	jobs := *groupsJobs
	t.Run("many groups", func(t *testing.T) {
		s := startGroupScale(t)
		s.fill(jobs, func(job int) string { return fmt.Sprint("customer-", job) })
		// Only a group's second job is parked.
		s.enqueue([]string{"customer-7", "customer-7", "customer-3"})
		s.snapshotAndRestore()
		s.wantLargest(parkedGroup("customer-7", 2), parkedGroup("customer-3", 1))
		s.cancel("customer-7", 2)
		s.wantLargest(parkedGroup("customer-3", 1))
		s.deleteStack(jobs, 1)
	})
	t.Run("one group", func(t *testing.T) {
		s := startGroupScale(t)
		large := func(int) string { return "large" }
		s.fill(jobs, large)
		s.enqueue([]string{"small", "small"})
		s.snapshotAndRestore()
		s.wantLargest(parkedGroup("large", jobs-1), parkedGroup("small", 1))
		s.cancel("large", jobs-1)
		s.wantLargest(parkedGroup("small", 1))
		s.fill(jobs, large)
		s.deleteStack(2, jobs+1)
	})
}

// parkedGroup returns a group that has one job in the stack.
func parkedGroup(name string, parked int) client.Group {
	return client.Group{Name: name, Waiting: uint64(parked) + 1, Parked: uint64(parked)}
}

// groupScale is a cluster with the queue "q", whose leader must not change.
type groupScale struct {
	t       *testing.T
	cluster *proc.Cluster
	leader  *proc.Node
	term    uint64
	client  *client.Client
}

func startGroupScale(t *testing.T) *groupScale {
	c := e2e.StartUpgraded(t, proc.Options{
		Flags: []string{"--election", *groupsElection, "--max-data-bytes", "2GiB"},
	})
	leader := c.WaitLeader()
	return &groupScale{
		t: t, cluster: c, leader: leader, term: e2e.NodeStatus(t, leader).Term,
		client: e2e.NewClient(t, time.Minute, leader.URL()),
	}
}

func (s *groupScale) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// endStep logs the cost of a step, and fails the test if there has been an election.
func (s *groupScale) endStep(name string, start time.Time) {
	s.t.Helper()
	elapsed := time.Since(start).Round(time.Millisecond)
	status := e2e.NodeStatus(s.t, s.leader)
	s.t.Logf("%s: %v; the quota counts %d MiB, and the leader's heap has %d MiB", name, elapsed,
		status.DataBytes>>20, status.HeapBytes>>20)
	for _, n := range s.cluster.Nodes {
		if term := e2e.NodeStatus(s.t, n).Term; term != s.term {
			s.t.Errorf("%s: the term of node %d has risen from %d to %d", name, n.ID, s.term, term)
		}
	}
}

// enqueue adds a job to each of the groups. Its value is the group's name.
func (s *groupScale) enqueue(groups []string) {
	options := func(group string) client.EnqueueOptions {
		return client.EnqueueOptions{Group: group, GroupConcurrency: 1}
	}
	_, err := client.NewJobs[string](s.client, "q").EnqueueMany(s.t.Context(), groups, options)
	if err != nil {
		s.t.Error(err)
	}
}

func (s *groupScale) fill(jobs int, groupOf func(job int) string) {
	defer s.endStep("enqueue", time.Now())
	const producers = 8
	var running sync.WaitGroup
	for producer := range producers {
		var groups []string
		for job := producer; job < jobs; job += producers {
			groups = append(groups, groupOf(job))
		}
		running.Go(func() { s.enqueue(groups) })
	}
	running.Wait()
}

// snapshotAndRestore writes until each node has a snapshot with all jobs. It then restarts a
// follower, which must load the same state from its snapshot.
func (s *groupScale) snapshotAndRestore() {
	start := time.Now()
	filled := e2e.NodeStatus(s.t, s.leader).Applied
	filler := strings.Repeat("x", 256<<10)
	poll.Eventually(s.t, "each node has a snapshot with all jobs", func() bool {
		_, err := e2e.PushValue(s.client, "filler", filler, client.WriteOptions{})
		s.must(err)
		_, err = s.client.DeleteStack(s.t.Context(), "filler", client.WriteOptions{})
		s.must(err)
		return !slices.ContainsFunc(s.cluster.Nodes, func(n *proc.Node) bool {
			return e2e.NodeStatus(s.t, n).SnapshotIndex < filled
		})
	}, poll.Within(10*time.Minute))
	s.endStep("snapshots", start)

	defer s.endStep("restart of a follower", time.Now())
	follower := s.cluster.Followers()[0]
	follower.Restart()
	follower.WaitReady()
	e2e.WaitEqual(s.t, s.cluster.URLs())
}

// wantLargest checks the list of the largest groups on each node.
func (s *groupScale) wantLargest(want ...client.Group) {
	s.t.Helper()
	defer s.endStep("three lists of the largest groups", time.Now())
	for _, n := range s.cluster.Nodes {
		c := e2e.NewClient(s.t, time.Minute, n.URL())
		list, err := c.ListGroups(s.t.Context(), "q", client.ListGroupsOptions{Largest: true})
		s.must(err)
		if !slices.Equal(list.Groups, want) {
			s.t.Errorf("node %d lists %+v, want %+v", n.ID, list.Groups, want)
		}
	}
}

func (s *groupScale) cancel(group string, parked int) {
	defer s.endStep("cancel", time.Now())
	for left := uint64(parked); left > 0; {
		reply, err := s.client.CancelGroup(s.t.Context(), "q", group, client.WriteOptions{})
		s.must(err)
		if reply.Removed == 0 || reply.Removed+reply.Left != left {
			s.t.Fatalf("of %d jobs, a cancel removed %d and left %d", left, reply.Removed, reply.Left)
		}
		left = reply.Left
	}
}

// deleteStack checks the numbers of the queue's jobs, and then deletes it.
func (s *groupScale) deleteStack(size, parked int) {
	stack, _, err := s.client.GetStack(s.t.Context(), "q", client.ReadOptions{})
	s.must(err)
	if stack.Size != uint64(size) || stack.Parked != uint64(parked) {
		s.t.Errorf("the stack is %+v, want %d jobs in it and %d parked", stack, size, parked)
	}
	defer s.endStep("deletion", time.Now())
	_, err = s.client.DeleteStack(s.t.Context(), "q", client.WriteOptions{})
	s.must(err)
	e2e.WaitEqual(s.t, s.cluster.URLs())
	poll.Eventually(s.t, "the quota counts nothing", func() bool {
		return e2e.NodeStatus(s.t, s.leader).DataBytes == 0
	}, poll.Report(func() any { return e2e.NodeStatus(s.t, s.leader).DataBytes }))
}
