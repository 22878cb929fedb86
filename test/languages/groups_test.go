package languages

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// Groups with a concurrency of 1 run in order on the workers of Go, Python, Node.js and
// `drystone work` together, and within the queue's limit. Meanwhile 5 % of the runs fail, each worker
// is stalled and killed, and leaders are killed.
func TestOrderedGroups(t *testing.T) {
	t.Parallel()
	plan := groupPlan{groups: 40, rounds: len(groupWorkerKinds), concurrency: 1, limit: groupLimit}
	runGroups(t, plan).wantNoViolation(t)
}

func TestOrderedGroupsAtLength(t *testing.T) {
	slow.Nightly(t)
	plan := groupPlan{groups: 1000, rounds: 12, concurrency: 1, limit: groupLimit}
	runGroups(t, plan).wantNoViolation(t)
}

// Without a concurrency, the same load loses no job, and the checker must find the disorder.
func TestUnorderedGroups(t *testing.T) {
	t.Parallel()
	if v := runGroups(t, groupPlan{groups: 40, rounds: 1}); v.lost != nil || v.overtakes == nil {
		t.Errorf("%v; want overtakes, and no lost job", v)
	}
}

func (v groupVerdict) wantNoViolation(t *testing.T) {
	t.Helper()
	for _, violations := range [][]string{v.lost, v.overlaps, v.overtakes} {
		for _, violation := range violations[:min(len(violations), 5)] {
			t.Error(violation)
		}
	}
}

// groupPlan is the size of a load. The groups must outnumber the slots of all workers.
type groupPlan struct {
	groups, rounds int
	concurrency    int // of each group
	limit          int // the concurrency of the queue, or 0
}

// groupLimit is the lowest limit that leaves a job for each worker when the others are full.
var groupLimit = (len(groupWorkerKinds)-1)*groupSlots + 1

// groupLoad is a cluster with one worker of each kind.
type groupLoad struct {
	groupPlan
	t       *testing.T
	cluster *proc.Cluster
	client  *client.Client
	journal *groupJournal
	workers []groupWorker
	random  *rand.Rand
	pushed  []int // the number of jobs of each group
	jobs    int
}

// runGroups stalls one worker in each round, and kills another and the leader. It checks the
// queue's limit, and returns the journal's verdict.
func runGroups(t *testing.T, plan groupPlan) groupVerdict {
	nodePackage(t)
	cluster := e2e.StartUpgraded(t, proc.Options{})
	l := &groupLoad{
		groupPlan: plan, t: t, cluster: cluster,
		client:  e2e.NewClient(t, time.Minute, cluster.URLs()...),
		journal: newGroupJournal(t), random: rand.New(rand.NewPCG(1, 2)),
		pushed: make([]int, plan.groups),
	}
	if plan.limit > 0 {
		limit := client.QueueLimit{Concurrency: plan.limit}
		_, err := l.client.SetLimit(t.Context(), "jobs", limit, client.WriteOptions{})
		must(t, err)
	}
	for _, kind := range groupWorkerKinds {
		l.workers = append(l.workers, l.startWorker(kind, 0))
	}
	start := time.Now()
	for round := 1; round <= plan.rounds; round++ {
		l.stallWorker(l.workers[(round+1)%len(l.workers)])
		l.killWorkerAndLeader(round)
		t.Logf("round %d has ended after %v", round, time.Since(start).Round(time.Second))
	}
	l.journal.update()
	verdict := l.journal.check(l.pushed)
	t.Logf("%d jobs of %d groups in %v, with %d stalls, and as many kills of workers and of "+
		"leaders: %s; %v", l.jobs, plan.groups, time.Since(start).Round(time.Second), plan.rounds,
		l.describeRuns(), verdict)
	if plan.limit > 0 && verdict.peak > plan.limit {
		t.Errorf("%d jobs have run at once, but the limit is %d", verdict.peak, plan.limit)
	}
	return verdict
}

// fillWorkers gives each group a job that waits at a new gate. Those jobs fill all slots up to the
// limit, so each worker takes part, and a fault hits a running job, however slow the machine is.
// awaitLeases waits until a worker runs such jobs, and returns their leases.
func (l *groupLoad) fillWorkers() (gate string, awaitLeases func(groupWorker) []uint64) {
	gate = filepath.Join(l.t.TempDir(), "gate")
	gated := slices.Clone(l.pushed)
	l.enqueue(gate, 1)
	awaitLeases = func(w groupWorker) (leases []uint64) {
		l.await(w.name+" runs a job", func() bool {
			for _, run := range l.journal.runs {
				if run.worker == w.name && run.number >= gated[run.group] {
					leases = append(leases, run.lease)
				}
			}
			return leases != nil
		})
		return leases
	}
	for _, w := range l.workers {
		awaitLeases(w)
	}
	return gate, awaitLeases
}

// stallWorker lets a worker finish its jobs after their leases have expired.
func (l *groupLoad) stallWorker(victim groupWorker) {
	gate, awaitLeases := l.fillWorkers()
	must(l.t, victim.command.Process.Signal(syscall.SIGSTOP))
	held := awaitLeases(victim)
	l.await("the leases of "+victim.name+" expire", func() bool {
		list, err := l.client.Leases(l.t.Context(), "jobs", client.LeasesOptions{})
		return err == nil && !slices.ContainsFunc(list.Leases, func(lease client.Lease) bool {
			return slices.Contains(held, lease.ID)
		})
	})
	must(l.t, os.WriteFile(gate, nil, 0o600))
	must(l.t, victim.command.Process.Signal(syscall.SIGCONT))
	l.awaitEmpty()
}

func (l *groupLoad) killWorkerAndLeader(round int) {
	gate, awaitLeases := l.fillWorkers()
	l.enqueue(gate, 20)
	victim := &l.workers[round%len(l.workers)]
	must(l.t, victim.command.Process.Kill())
	victim.wantExit(-1)
	*victim = l.startWorker(victim.kind, round)
	awaitLeases(*victim) // All workers now have jobs again, and only the limit leaves slots free.

	leader := l.cluster.WaitLeader()
	doneBefore := len(l.journal.done)
	must(l.t, os.WriteFile(gate, nil, 0o600))
	l.await("jobs finish", func() bool { return len(l.journal.done) > doneBefore+l.groups/4 })
	leader.Kill()
	l.enqueue(gate, 1)
	leader.Start()
	leader.WaitReady()
	l.awaitEmpty()
}

// awaitEmpty waits until the store has no job. Only the journal decides whether a job is missing.
func (l *groupLoad) awaitEmpty() {
	l.await("the queue is empty", func() bool {
		stack, _, err := l.client.GetStack(l.t.Context(), "jobs", client.ReadOptions{})
		return err == nil && stack.Size+stack.Reserved+stack.Delayed == 0
	})
}

// enqueue adds busyJobs jobs to every hundredth group, and one to each other group. At the end of a
// round, the busy groups are fewer than the slots, so only their concurrency prevents an overlap.
func (l *groupLoad) enqueue(gate string, busyJobs int) {
	var values []string
	for group := range l.groups {
		jobs := 1
		if group%100 == 0 {
			jobs = busyJobs
		}
		for range jobs {
			failures := 0
			for l.random.IntN(100) < 5 {
				failures++
			}
			values = append(values, fmt.Sprintf("%d %d %d %s", group, l.pushed[group], failures, gate))
			l.pushed[group]++
		}
	}
	options := func(value string) client.EnqueueOptions {
		group, _, _ := strings.Cut(value, " ")
		return client.EnqueueOptions{Group: "account-" + group, GroupConcurrency: l.concurrency}
	}
	_, err := client.NewJobs[string](l.client, "jobs").EnqueueMany(l.t.Context(), values, options)
	must(l.t, err)
	l.jobs += len(values)
}

// await waits for a condition, and fails the test at once if a worker exits.
func (l *groupLoad) await(condition string, done func() bool) {
	l.t.Helper()
	poll.Eventually(l.t, condition, func() bool {
		for _, w := range l.workers {
			if e2e.IsClosed(w.exited) {
				l.t.Fatalf("the worker %s has exited by itself", w.name)
			}
		}
		l.journal.update()
		return done()
	}, poll.Every(20*time.Millisecond), poll.Report(func() any {
		return l.cluster.WaitLeader().Get("/v1/stacks/jobs/groups?order=largest&limit=10")
	}))
}

func (l *groupLoad) describeRuns() string {
	byKind := map[string]int{}
	failed, unfinished := 0, 0
	for _, run := range l.journal.runs {
		kind, _, _ := strings.Cut(run.worker, "-")
		byKind[kind]++
		if run.end == 0 {
			unfinished++
		} else if !run.isDone {
			failed++
		}
	}
	return fmt.Sprintf("runs %v, of which %d failed and %d were cut off", byKind, failed, unfinished)
}
