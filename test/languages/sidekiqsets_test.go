package languages

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// eagerScheduler makes Sidekiq look for due jobs at once, and ten times a second. Its function
// middleware adds a client middleware, whose block gets a job and its value, and reports whether to
// push the job.
const eagerScheduler = `
OPTIONS = Sidekiq::VERSION.to_i >= 7 ? Sidekiq.default_configuration : Sidekiq.options
OPTIONS[:poll_interval_average] = 0.1
require "sidekiq/scheduled"
Sidekiq::Scheduled::Poller.prepend(Module.new { def initial_wait = nil })
class Middleware
  def call(_, job, *) = ($middleware.call(job, job["args"].first) && yield)
end
def middleware(&block)
  $middleware = block
  Sidekiq.configure_server { |config| config.client_middleware { _1.add(Middleware) } }
end
`

// dueScore is a time in the past, but too recent for Sidekiq to trim its dead jobs.
var dueScore = fmt.Sprint(time.Now().Add(-time.Hour).Unix())

// addDue adds jobs to one of Sidekiq's sorted sets, all with the same time in the past.
func (a *sidekiqApp) addDue(set string, values ...string) {
	command := []string{"ZADD", set}
	for _, value := range values {
		job, err := json.Marshal(map[string]any{
			"class": "Job", "args": []string{value, "default"}, "queue": "default", "retry": true,
			"jid": value[:min(len(value), 24)],
		})
		must(a.t, err)
		command = append(command, dueScore, string(job))
	}
	if reply := a.runRedis(command...); reply != strconv.Itoa(len(values)) {
		a.t.Fatalf("ZADD returns %q", reply)
	}
}

// awaitSet waits until a sorted set has that many jobs.
func (a *sidekiqApp) awaitSet(set string, want int) {
	a.t.Helper()
	poll.Eventually(a.t, fmt.Sprintf("%s has %d jobs", set, want), func() bool {
		return a.runRedis("ZCARD", set) == strconv.Itoa(want)
	}, poll.Every(50*time.Millisecond), poll.Report(func() any { return a.runRedis("ZCARD", set) }))
}

// exceedQuota writes a value that is as large as the quota, which must be 1 MiB.
func (a *sidekiqApp) exceedQuota() {
	a.runRedis("SET", "ballast", strings.Repeat("x", 1<<20))
	if reply := a.runRedis("LPUSH", "probe", "x"); !strings.HasPrefix(reply, "OOM") {
		a.t.Fatalf("a push at the quota returns %q", reply)
	}
}

func startSidekiqAppWithQuota(t *testing.T) *sidekiqApp {
	t.Parallel()
	flags := []string{"--max-data-bytes", "1MiB", "--max-value-bytes", "1MiB"}
	return startSidekiqApp(t, proc.Options{Nodes: 1, Flags: flags}, false)
}

func numberedJobs(prefix string, count int) (values []string) {
	for i := range count {
		values = append(values, fmt.Sprint(prefix, " ", i))
	}
	return values
}

// countRuns returns how many of the jobs never finished, and how many finished more than once.
func countRuns(jobs []string, workers ...*worker) (lost, doubled int) {
	lines := map[string]int{}
	for _, w := range workers {
		for line := range strings.Lines(w.log()) {
			lines[strings.TrimSuffix(line, "default\n")]++
		}
	}
	for _, job := range jobs {
		if lines[finished(job)] == 0 {
			lost++
		}
		if lines[finished(job)] > 1 {
			doubled++
		}
	}
	return lost, doubled
}

// wantSingleRuns waits until no job is left, and checks that each has run exactly once.
func (a *sidekiqApp) wantSingleRuns(jobs []string, workers ...*worker) {
	a.t.Helper()
	a.awaitSet("retry", 0)
	a.awaitSet("schedule", 0)
	a.awaitWaiting("default", 0)
	if lost, doubled := countRuns(jobs, workers...); lost+doubled > 0 {
		a.t.Errorf("of %d jobs, %d were lost, and %d ran more than once", len(jobs), lost, doubled)
	}
}

// Due jobs run although the data stays above the quota, and although a middleware enlarges them.
func TestSidekiqSchedulerAtQuota(t *testing.T) {
	a := startSidekiqAppWithQuota(t)
	jobs := numberedJobs("job", 20)
	a.addDue("schedule", jobs[:10]...)
	a.addDue("retry", jobs[10:]...)
	a.exceedQuota()
	a.setGem(eagerScheduler + `middleware { |job| job["trace"] = "x" * 200 }`)
	a.wantSingleRuns(jobs, a.startWorker("{}"))
}

func TestSidekiqSchedulerKilled(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.addDue("retry", "job")
	a.setGem(eagerScheduler + `middleware { Process.kill("KILL", Process.pid) && sleep }`)
	a.startWorker(`{"lease_seconds":1}`).wantExit(-1)
	a.setGem(eagerScheduler)
	a.wantSingleRuns([]string{"job"}, a.startWorker("{}"))
}

// A process that continues after its claim has ended does not push the job again.
func TestSidekiqSchedulerStalled(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.addDue("schedule", "job")
	a.setGem(eagerScheduler + `middleware do
		puts "claimed"
		sleep(0.05) until Sidekiq::ScheduledSet.new.size.zero?
		true
	end`)
	stalled := a.startWorker(`{"lease_seconds":1}`, "-q", "other")
	stalled.awaitLog("claimed")
	a.setGem(eagerScheduler)
	other := a.startWorker("{}")
	other.awaitLog(finished("job"))
	stalled.stop()
	a.wantSingleRuns([]string{"job"}, other)
}

// Each job passes the client middleware, and no job that fails there holds up the sound ones.
func TestSidekiqSchedulerMiddleware(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.runRedis("SET", "queue:broken", "not a list")
	a.runRedis("ZADD", "retry", "0", "\xff is not JSON", "0", "42", "0", `{"class":"Job"}`)
	a.addDue("retry", "fails", "fails once", "refused", "sound")
	a.addDue("schedule", "deferred", "dropped", "rerouted", "rescheduled")
	a.setGem(eagerScheduler + `
		calls = Hash.new(0)
		middleware do |job, value|
		  calls[value] += 1
		  case value
		  when "fails" then raise NotImplementedError
		  when "fails once" then calls[value] > 1 || raise(IOError)
		  when "refused" then job["queue"] = "broken"
		  when "deferred" then job["at"] = 4e9
		  when "rerouted" then job["queue"] = "other"
		  when "rescheduled"
		    entry = Thread.new { Sidekiq::ScheduledSet.new.find_job(value) }.value
		    Sidekiq.redis { _1.call("ZADD", "schedule", 4e9, entry.value) } && false
		  else value != "dropped"
		  end
		end`)
	w := a.startWorker(`{"lease_seconds":3}`)
	w.awaitLog(finished("sound"))
	w.awaitLog(finished("fails once"))
	w.awaitLog("cannot enqueue job refused of retry")
	a.awaitWaiting("other", 1)
	a.awaitSet("dead", 3)
	a.awaitSet("retry", 2)
	a.awaitSet("schedule", 2)
	w.stop()
	if later := a.runRedis("ZCOUNT", "schedule", "4e9", "4e9"); later != "2" {
		t.Errorf("%s jobs are scheduled for later, want 2", later)
	}
	if runs := strings.Count(w.log(), "started "); runs != 2 {
		t.Errorf("%d jobs ran, want 2", runs)
	}
}

// An entry that no push can accept goes to the dead set, instead of failing after every claim.
func TestSidekiqSchedulerInvalidJobs(t *testing.T) {
	a := startPlainSidekiqApp(t)
	fields := []string{
		`"queue":""`, `"queue":null`, `"queue":"` + strings.Repeat("q", 507) + `"`,
		`"note":"` + "\xff" + `"`, `"note":1e999`,
	}
	for _, field := range fields {
		a.runRedis("ZADD", "schedule", dueScore, `{"class":"Job","args":[],`+field+`}`)
	}
	longest := strings.Repeat("q", 506)
	a.runRedis("ZADD", "schedule", dueScore, `{"class":"Job","args":[],"queue":"`+longest+`"}`)
	a.runRedis("ZADD", "schedule", dueScore, `{"class":"Job","args":["no queue","default"]}`)
	a.setGem(eagerScheduler)
	a.startWorker("{}").awaitLog(finished("no queue"))
	a.awaitSet("schedule", 0)
	a.awaitSet("dead", len(fields))
	a.awaitWaiting(longest, 1)
}

func TestSidekiqSchedulerEscapesItsLog(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.addDue("schedule", "a\x1b[2J\nb")
	a.setGem(eagerScheduler + `middleware { |_, value| raise value }`)
	w := a.startWorker("{}")
	w.awaitLog(`cannot enqueue job a\e[2J\nb of schedule`)
	w.awaitLog(`so it will be retried: RuntimeError: a\e[2J\nb`)
	w.awaitLog(`a due job will be retried: a\e[2J\nb`)
}

// A middleware that looks for duplicates finds the other jobs of the set, but not the due job.
func TestSidekiqSchedulerDuplicates(t *testing.T) {
	a := startPlainSidekiqApp(t)
	jobs := []string{"each", "fetch", "find_job", "scan", "replaces"}
	a.addDue("schedule", jobs...)
	a.runRedis("ZADD", "schedule", "4e9", `{"class":"Job","args":["replaces"],"jid":"1"}`)
	a.setGem(eagerScheduler + `
		middleware do |_, value|
		  set = Sidekiq::ScheduledSet.new
		  case value
		  when "each" then set.none? { _1.jid == value }
		  when "fetch" then set.fetch(0..5e9, value).empty?
		  when "find_job" then set.find_job(value).nil?
		  when "scan" then set.scan(value).none?
		  else set.select { _1.args.first == value }.each(&:delete)
		  end
		end`)
	a.wantSingleRuns(jobs, a.startWorker("{}"))
}

// Three processes share a backlog, and each job passes the middleware once.
func TestSidekiqSchedulerBacklog(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	a.setGem(eagerScheduler + `middleware { print("pushing\n") || true }`)
	var workers []*worker
	for range 3 {
		workers = append(workers, a.startWorker("{}", "-c", "2"))
	}
	for _, w := range workers {
		w.awaitLog("booted")
	}
	jobs := numberedJobs("job", 300)
	a.addDue("schedule", jobs...)
	a.wantSingleRuns(jobs, workers...)
	pushes := 0
	for _, w := range workers {
		pushes += strings.Count(w.log(), "pushing\n")
	}
	if pushes != len(jobs) {
		t.Errorf("the middleware ran %d times for %d jobs", pushes, len(jobs))
	}
}

// Two copies of this job would exceed the limit of a Redis command.
func TestSidekiqSchedulerLargeJob(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	flags := []string{"--max-value-bytes", "24MiB", "--resp-wait", "1m"}
	a := startSidekiqApp(t, proc.Options{Nodes: 1, Flags: flags}, false)
	job := strings.Repeat("x", 23<<20)
	a.addDue("schedule", job)
	a.setGem(eagerScheduler)
	a.wantSingleRuns([]string{job}, a.startWorker("{}"))
}

func TestSidekiqOwnScheduler(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	const own = `module Own; def enqueue_jobs = (puts "own scheduler"; super); end; `
	for _, code := range []string{
		"OPTIONS[:scheduled_enq] = Class.new(Sidekiq::Scheduled::Enq) { include Own }",
		"at_startup { OPTIONS[:scheduled_enq] ||= Class.new(LeaseFetch::Scheduler) { include Own } }",
		"at_startup { Sidekiq::Scheduled::Enq.prepend(Own) }",
	} {
		a.addDue("schedule", "job")
		a.setGem(eagerScheduler + own + code)
		w := a.startWorker("{}")
		w.awaitLog("own scheduler")
		w.awaitLog(finished("job"))
		w.stop()
	}
}

// The calls behind the Web UI's buttons keep every job at the quota, and work below it. The process
// does not install the fetcher, as a web server does not.
func TestSidekiqTransfersAtQuota(t *testing.T) {
	a := startSidekiqAppWithQuota(t)
	padding := strings.Repeat("x", 5000) // too much for the small reserve
	for _, set := range []string{"schedule", "retry", "dead"} {
		a.addDue(set, set+" 1"+padding, set+" 2"+padding, set+" 3"+padding)
	}
	a.exceedQuota()
	a.setGem(`
		require "sidekiq/api"
		sets = [Sidekiq::ScheduledSet, Sidekiq::RetrySet, Sidekiq::DeadSet].map(&:new)
		scheduled, retries, dead = sets
		calls = [-> { scheduled.first.add_to_queue }, -> { retries.first.retry },
		         -> { retries.first.kill }, -> { retries.kill_all }, -> { dead.retry_all }]
		calls.each { _1.call rescue puts $!.message }
		puts "full: #{sets.map(&:size)} #{Sidekiq::Queue.new.size}"
		Sidekiq.redis { _1.call("DEL", "ballast") }
		calls.each(&:call)
		puts "free: #{sets.map(&:size)} #{Sidekiq::Queue.new.size}"
		exit`)
	w := a.startWorker("null")
	w.awaitLog("full: [3, 3, 3] 0\n")
	w.awaitLog("free: [2, 0, 0] 7\n")
}

// A job that the client middleware refuses stays in its set, and retry_all goes on to the others.
func TestSidekiqTransfersPastFailure(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.addDue("dead", numberedJobs("job", 5)...)
	a.setGem(eagerScheduler + `
		middleware { |_, value| value != "job 2" || raise("refused") }
		Sidekiq::DeadSet.new.retry_all rescue print $!.message
		puts ": #{Sidekiq::DeadSet.new.size} dead, #{Sidekiq::Queue.new.size} enqueued"
		exit`)
	a.startWorker("null").awaitLog("refused: 1 dead, 4 enqueued\n")
}

// A job that no push can accept stays in the dead set, where an operator can repair it.
func TestSidekiqTransfersKeepUnpushableJobs(t *testing.T) {
	a := startPlainSidekiqApp(t)
	for _, field := range []string{
		`"queue":""`, `"queue":"` + strings.Repeat("q", 600) + `"`, `"note":"caf` + "\xe9" + `"`,
	} {
		a.runRedis("ZADD", "dead", dueScore, `{"class":"Job","args":[],"retry":true,`+field+`}`)
	}
	a.setGem(`
		require "sidekiq/api"
		Sidekiq::DeadSet.new.each { _1.retry rescue print "refused, " }
		Sidekiq::DeadSet.new.retry_all rescue print "refused: "
		puts "#{Sidekiq::DeadSet.new.size} dead"
		exit`)
	a.startWorker("null").awaitLog("refused, refused, refused, refused: 3 dead\n")
}

// A middleware that drops duplicates must not find the job that is being retried or enqueued.
func TestSidekiqTransfersDuplicates(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.addDue("schedule", "scheduled")
	a.addDue("retry", "first", "second", "third")
	a.setGem(eagerScheduler + `
		sets = [Sidekiq::ScheduledSet, Sidekiq::RetrySet]
		middleware { |_, value| sets.all? { |set| set.new.none? { _1.jid == value } } }
		Sidekiq::ScheduledSet.new.first.add_to_queue
		Sidekiq::RetrySet.new.first.retry
		Sidekiq::RetrySet.new.retry_all
		puts "#{sets.sum { _1.new.size }} left, #{Sidekiq::Queue.new.size} enqueued"
		exit`)
	a.startWorker("null").awaitLog("0 left, 4 enqueued\n")
}

// Two calls of retry_all and the scheduler compete for the same jobs.
func TestSidekiqTransfersAtOnce(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	jobs := numberedJobs("job", 50)
	a.addDue("retry", jobs...)
	a.setGem(eagerScheduler + `
		at_startup { 2.times { Thread.new { Sidekiq::RetrySet.new.retry_all } } }`)
	a.wantSingleRuns(jobs, a.startWorker("{}"))
}

// A job without the field retry is not acknowledged either if its retry cannot be stored.
func TestSidekiqRetryNotStoredWithoutOption(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.runRedis("SET", "retry", "not a sorted set")
	a.runRedis("LPUSH", "queue:default", `{"class":"Job","args":["raise","default"],"jid":"1"}`)
	a.startWorker(`{"lease_seconds":1,"max_deliveries":1}`).awaitLog("WRONGTYPE")
	a.awaitWaiting("default.dead", 1)
}
