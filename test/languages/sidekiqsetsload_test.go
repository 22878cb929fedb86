package languages

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// failFirstRun makes each job whose value begins with "retried" fail once, so that Sidekiq itself
// stores its retry. Sidekiq adds up to 10 s to the delay.
const failFirstRun = `
class FailFirstRun
  def call(_, job, _)
    raise "first run" if job["args"].first.start_with?("retried") && !job.key?("retry_count")
    yield
  end
end
Sidekiq.configure_server { |config| config.server_middleware { _1.add(FailFirstRun) } }
at_startup { Job.sidekiq_retry_in { 1 } }
`

// TestSidekiqSchedulerKills moves 2,000 scheduled jobs and retries through two processes, with the
// default lease. Meanwhile it kills and stalls the leader and a worker, five times each.
func TestSidekiqSchedulerKills(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	const faults, jobsPerFault, stall = 20, 100, 3 * time.Second
	flags := []string{"--election", proc.DefaultElection, "--resp-wait", "20s"}
	a := startSidekiqApp(t, proc.Options{Flags: flags}, false)
	a.setGem(eagerScheduler + failFirstRun + `middleware { print("pushing\n") || true }`)
	boot := func() *worker {
		w := a.startWorker("{}", "-c", "4")
		w.awaitLog("booted") // With any fetcher, Sidekiq can exit if its node dies during its start.
		return w
	}
	workers := []*worker{boot(), boot()}
	var jobs []string
	for fault := range faults {
		victim := workers[len(workers)-2]
		leader := a.cluster.WaitLeader()
		before := strings.Count(victim.log(), "pushing\n")
		scheduled := numberedJobs(fmt.Sprint("scheduled ", fault), jobsPerFault*4/5)
		retried := numberedJobs(fmt.Sprint("retried ", fault), jobsPerFault/5)
		a.enqueue("default", retried...)
		a.addDue("schedule", scheduled...)
		jobs = append(append(jobs, scheduled...), retried...)
		poll.Eventually(t, "the worker moves due jobs", func() bool {
			return strings.Count(victim.log(), "pushing\n") >= before+5 ||
				a.runRedis("ZCOUNT", "schedule", dueScore, dueScore) == "0"
		}, poll.Every(7*time.Millisecond))
		switch fault % 4 {
		case 0:
			leader.Kill()
			a.cluster.WaitLeader()
			leader.Start()
		case 1:
			must(t, victim.command.Process.Kill())
			victim.wantExit(-1)
			workers = append(workers, boot())
		case 2:
			leader.Pause()
			time.Sleep(stall)
			leader.Resume()
		case 3:
			must(t, victim.command.Process.Signal(syscall.SIGSTOP))
			time.Sleep(stall)
			must(t, victim.command.Process.Signal(syscall.SIGCONT))
		}
		a.cluster.WaitReady()
	}
	// A job can move between the two reads, so one poll does not show that nothing is left.
	countLeft := func() uint64 {
		stack := a.stack("default")
		return stack.Size + stack.Reserved + stack.Delayed
	}
	idlePolls := 0
	poll.Eventually(t, "no job is left for three polls", func() bool {
		idlePolls++
		if countLeft() > 0 || a.runRedis("EXISTS", "schedule", "retry") != "0" {
			idlePolls = 0
		}
		return idlePolls == 3
	}, poll.Every(time.Second), poll.Within(15*time.Minute))

	lost, doubled := countRuns(jobs, workers...)
	t.Logf("%d jobs: %d lost, %d finished more than once", len(jobs), lost, doubled)
	if lost > 0 {
		t.Errorf("%d jobs were lost", lost)
	}
}
