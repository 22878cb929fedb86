package redisclients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9/logging"

	"github.com/drystone-store/drystone/internal/base/process"
)

// go-redis would print a line for each failed connection.
func init() { logging.Disable() }

var failoverStarter = process.NewStarter()

// jobLibrary is a job library with the settings of its guide. A job sleeps for 0.1 to 1.5 s, so
// that some outlast the second for which a stopping node still serves. With the environment
// variable SHORT_JOBS it does not sleep.
type jobLibrary struct {
	name        string
	start       func(*jobTrial, *jobQueue) // its producer and workers, which end with the test
	concurrency int
	hasLeases   bool
	hasGroup    bool // see groupLibraries
	database    int
	backlog     []any  // the keys that exist while a job may still run
	stack       string // if it takes jobs under drystone's leases, which no key shows
}

var jobLibraries = []jobLibrary{{
	name: "BullMQ", start: jobProgram{"node", "failover_bullmq.mjs", 1}.start,
	concurrency: 4, hasLeases: true, backlog: []any{"bull:jobs:wait", "bull:jobs:active"},
}, {
	name: "asynq", start: startAsynqJobs, concurrency: 4, hasLeases: true,
	backlog: []any{"asynq:{default}:pending", "asynq:{default}:active", "asynq:{default}:retry"},
}, {
	name: "Celery", start: jobProgram{debianPython, "failover_celery.py", 1}.start,
	concurrency: 4, database: 1, backlog: []any{"celery", "unacked"},
}, {
	name: "RQ", start: jobProgram{debianPython, "failover_rq.py", 2}.start,
	concurrency: 2, backlog: []any{"rq:queue:default", "rq:wip:default"},
}, {
	name: "Sidekiq", start: jobProgram{"/usr/bin/ruby", "failover_sidekiq.rb", 1}.start,
	concurrency: 8, database: 2, backlog: []any{"queue:default", "retry"},
}}

// backlogQuery returns a command that replies 0 once no job can run any more.
func (l jobLibrary) backlogQuery() []any {
	if l.hasGroup {
		return []any{"EVAL", groupBacklog, 0}
	}
	return append([]any{"EXISTS"}, l.backlog...)
}

// jobQueue is a library at work. The library's start sets the functions.
type jobQueue struct {
	jobLibrary
	jobLedger
	enqueue func(job int)  // does not wait
	leased  func() []int   // optional: the jobs that return when their leases end
	hung    chan struct{}  // a send kills one worker
	held    sync.WaitGroup // the workers wait for it before they start
}

// produce keeps a backlog, so that the workers are always busy. While they take no jobs, it still
// enqueues one every 2 s. It does not retry a failed job, so any duplicate is the library's.
func (q *jobQueue) produce(ctx context.Context) {
	const maxInFlight, maxPause = 4, 2 * time.Second
	var last time.Time
	interval := 25 * time.Millisecond
	if q.hasGroup {
		interval = 4 * time.Millisecond
	}
	for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
		p := q.current()
		isDue := p.sent-p.newestRun < 3*q.concurrency || time.Since(last) > maxPause
		if isDue && p.sent-p.answered < maxInFlight {
			last = time.Now()
			q.enqueue(q.newJob())
		}
	}
}

// runJob is the handler of the job libraries that run in the test's process.
func (q *jobQueue) runJob(job int) {
	if os.Getenv("SHORT_JOBS") == "" {
		time.Sleep(time.Duration(100+1400*math.Pow(rand.Float64(), 3)) * time.Millisecond)
	}
	q.record("ran", job)
}

func startAsynqJobs(r *jobTrial, q *jobQueue) {
	access := r.broker.server(0)
	connection := asynq.RedisFailoverClientOpt{MasterName: "drystone",
		SentinelAddrs: r.broker.sentinels(), Password: access.token, TLSConfig: access.tls,
		ReadTimeout: 30 * time.Second}
	worker := asynq.NewServer(connection,
		asynq.Config{Concurrency: q.concurrency, LogLevel: asynq.FatalLevel})
	run := func(_ context.Context, task *asynq.Task) error {
		q.runJob(must(strconv.Atoi(string(task.Payload()))))
		return nil
	}
	var starting sync.WaitGroup
	starting.Go(func() { q.held.Wait(); must(0, worker.Start(asynq.HandlerFunc(run))) })
	producer, inspector := asynq.NewClient(connection), asynq.NewInspector(connection)
	r.t.Cleanup(func() { starting.Wait(); worker.Shutdown(); producer.Close(); inspector.Close() })
	q.enqueue = func(job int) {
		go func() {
			if _, err := producer.Enqueue(asynq.NewTask("job", fmt.Append(nil, job))); err != nil {
				q.record("failed", job)
			} else {
				q.record("acknowledged", job)
			}
		}()
	}
	q.leased = func() (jobs []int) {
		tasks, _ := inspector.ListActiveTasks("default") // the caller polls
		for _, task := range tasks {
			jobs = append(jobs, must(strconv.Atoi(string(task.Payload))))
		}
		return jobs
	}
}

// jobProgram is a script in testdata/libraries whose argument is a role. A "producer" reads the
// numbers of jobs from its input, and prints "acknowledged N" or "failed N". A "worker" prints
// "ran N".
type jobProgram struct {
	interpreter, script string
	workers             int
}

func (p jobProgram) start(r *jobTrial, q *jobQueue) { p.startWith(r, q) }

// startWith is start with more environment variables.
func (p jobProgram) startWith(r *jobTrial, q *jobQueue, environment ...string) {
	t, access := r.t, r.broker.server(0)
	stdin, jobs, inErr := os.Pipe()
	outcomes, stdout, outErr := os.Pipe()
	must(0, errors.Join(inErr, outErr))
	log := must(os.Create(filepath.Join(t.ArtifactDir(), q.name+".log")))
	q.enqueue = func(job int) { fmt.Fprintln(jobs, job) }
	go func() {
		for lines := bufio.NewScanner(outcomes); lines.Scan(); {
			outcome, job := "", 0
			if _, err := fmt.Sscan(lines.Text(), &outcome, &job); err != nil || !q.record(outcome, job) {
				fmt.Fprintln(log, lines.Text())
			}
		}
	}()
	runAs := func(role string, hung <-chan struct{}) (exited bool) {
		command := exec.Command(p.interpreter, filepath.Join(r.scripts, p.script), role)
		// Without SSL_CERT_FILE, Python parses all of the system's CAs for each connection.
		command.Dir, command.Env = filepath.Dir(access.ca), append(os.Environ(), "TOKEN="+access.token,
			"NODES="+strings.Join(r.broker.sentinels(), ","), "SSL_CERT_FILE="+access.ca)
		command.Env = append(command.Env, environment...)
		if command.Stdout, command.Stderr = stdout, log; role == "producer" {
			command.Stdin = stdin
		}
		child := must(failoverStarter.Start(command, nil))
		select {
		case <-child.Done():
		case <-hung:
		case <-t.Context().Done():
		}
		syscall.Kill(-child.ID(), syscall.SIGKILL) // with its own children
		child.Wait()
		return t.Context().Err() == nil
	}
	var running sync.WaitGroup
	running.Go(func() {
		if runAs("producer", nil) {
			t.Errorf("the producer of %s has exited", q.name)
		}
	})
	for range p.workers {
		running.Go(func() { // restarts the worker, as a service manager would
			q.held.Wait()
			for start := 0; runAs("worker", q.hung); {
				text := must(os.ReadFile(log.Name()))
				q.recordExit(kombuCrash.Match(text[start:]))
				if !q.hasGroup { // the test itself kills the workers of a group
					now := time.Now().Format(time.TimeOnly)
					t.Logf("%s a worker of %s has exited after:\n%s", now, q.name, logTail(text[start:]))
				}
				start = len(text) // a traceback excuses only one exit
				time.Sleep(time.Second)
			}
		})
	}
	t.Cleanup(func() {
		running.Wait()
		for _, file := range []*os.File{stdin, jobs, outcomes, stdout, log} {
			file.Close()
		}
		if text := must(os.ReadFile(log.Name())); t.Failed() {
			t.Logf("the log of %s ends with:\n%s", q.name, logTail(text))
		}
	})
}

// logTail returns enough of a log's end to hold a traceback.
func logTail(text []byte) []byte { return text[max(0, len(text)-4000):] }

// kombuCrash matches the traceback with which a Celery worker can exit while it reconnects, on
// redis-server too: https://github.com/celery/kombu/issues/1774.
var kombuCrash = regexp.MustCompile(
	`Unrecoverable error: RuntimeError\('Set changed size during iteration'\)(?s:.*)` +
		`kombu/asynchronous/hub\.py", line \d+, in create_loop\s+for tick_callback in on_tick:`)

func TestOnlyKombuCrashIsExcused(t *testing.T) {
	const crash = `Unrecoverable error: RuntimeError('Set changed size during iteration')
Traceback (most recent call last):
  File "kombu/asynchronous/hub.py", line 310, in create_loop
    for tick_callback in on_tick:
RuntimeError: Set changed size during iteration`
	var ledger jobLedger
	ledger.beginEvent()
	for _, log := range []string{
		crash, "",
		strings.ReplaceAll(crash, "Unrecoverable error", "pidbox command error"),
		strings.ReplaceAll(crash, "RuntimeError", "ResponseError"),
		strings.ReplaceAll(crash, "kombu/asynchronous/hub", "celery/worker/control"),
	} {
		ledger.recordExit(kombuCrash.MatchString(log))
	}
	if c := ledger.count(0); c.exits != 5 || c.excused != 1 {
		t.Errorf("%d of %d exits are excused, want 1 of 5", c.excused, c.exits)
	}
}
