package languages

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestSidekiqKills runs 10,000 jobs of 0.1 s in two processes of eight threads, with TLS and
// default settings. While jobs run, it kills the leader 20 times and a worker 20 times.
func TestSidekiqKills(t *testing.T) {
	slow.Nightly(t)
	t.Run("LeaseFetch", func(t *testing.T) {
		t.Parallel()
		if lost := runSidekiqKills(t, "{}"); lost > 0 {
			t.Errorf("%d jobs were lost", lost)
		}
	})
	t.Run("BasicFetch", func(t *testing.T) {
		t.Parallel()
		if runSidekiqKills(t, "null") == 0 {
			t.Error("Sidekiq's own fetcher lost nothing, so the kills have missed the running jobs")
		}
	})
}

func runSidekiqKills(t *testing.T, settings string) (lost int) {
	const rounds, jobsPerKill = 20, 250
	a := startSidekiqApp(t, proc.Options{Flags: []string{"--election", proc.DefaultElection}}, true)
	boot := func() *worker {
		w := a.startWorker(settings, "-c", "8")
		w.awaitLog("booted") // With any fetcher, Sidekiq can exit if its node dies during its start.
		return w
	}
	workers := []*worker{boot(), boot()}
	var jobs []string
	// Each kill gets jobs of its own, so that slow restarts cannot leave the last kills without any.
	makeBusy := func(w *worker) {
		for range jobsPerKill {
			jobs = append(jobs, fmt.Sprint("nap ", len(jobs)))
		}
		before := strings.Count(w.log(), "finished ")
		a.enqueue("default", jobs[len(jobs)-jobsPerKill:]...)
		poll.Eventually(t, "the worker runs jobs", func() bool {
			return strings.Count(w.log(), "finished ") >= before+30 || a.stack("default").Size == 0
		}, poll.Every(37*time.Millisecond))
	}
	for round := range rounds {
		victim := workers[round]
		makeBusy(victim)
		leader := a.cluster.WaitLeader()
		leader.Kill()
		a.cluster.WaitLeader()
		leader.Start()
		a.cluster.WaitReady()

		makeBusy(victim)
		must(t, victim.command.Process.Kill())
		victim.wantExit(-1)
		workers = append(workers, boot())
	}
	poll.Eventually(t, "the queue is empty", func() bool {
		stack := a.stack("default")
		return stack.Size+stack.Reserved+stack.Delayed == 0
	}, poll.Every(time.Second), poll.Within(15*time.Minute))
	for _, w := range workers[rounds:] {
		w.stop()
	}

	lines := map[string]int{}
	for _, w := range workers {
		for line := range strings.Lines(w.log()) {
			lines[strings.TrimSuffix(line, "default\n")]++
		}
	}
	var finishedAgain, startedAgain int
	for _, job := range jobs {
		if lines[finished(job)] == 0 {
			lost++
		}
		if lines[finished(job)] > 1 {
			finishedAgain++
		}
		if lines[started(job)] > 1 {
			startedAgain++
		}
	}
	t.Logf("%d jobs: %d lost, %d finished more than once, %d started more than once",
		len(jobs), lost, finishedAgain, startedAgain)
	return lost
}
