package redisclients

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	housekeepingJobs  = flag.Int("housekeeping.jobs", 200, "the backlog of TestHousekeeping")
	housekeepingNodes = flag.Int("housekeeping.nodes", 1, "its number of nodes")
	housekeepingFlags = flag.String("housekeeping.flags",
		"--max-script-steps 200000000 --max-script-bytes 256MiB",
		"their flags; by default the limits of a node with 4 GiB")
)

// timedOperation fills a server with jobs, times an operation on them, and checks its effect.
type timedOperation func(t *testing.T, address string, jobs int) time.Duration

var housekeeping = []struct {
	name    string
	percent int // of the backlog
	run     timedOperation
}{
	{"BullMQ-drain", 100, timeProgram("node", "bullmq.mjs", "drain")},
	{"BullMQ-obliterate", 100, timeProgram("node", "bullmq.mjs", "obliterate")},
	{"BullMQ-getJobs", 100, timeProgram("node", "bullmq.mjs", "getJobs")},
	{"BullMQ-removeOnComplete", 100, timeProgram("node", "bullmq.mjs", "removeOnComplete")},
	{"BullMQ-stalled", 5, timeProgram("node", "bullmq.mjs", "stalled")},
	{"asynq-RunAll", 100, timeAsynq(func(t *testing.T, i *asynq.Inspector, jobs int) {
		moved, err := i.RunAllScheduledTasks("default")
		equal(t, fmt.Sprint(jobs, nil), moved, err)
	})},
	{"asynq-DeleteQueue", 100, timeAsynq(func(t *testing.T, i *asynq.Inspector, _ int) {
		equal(t, "<nil> []", i.DeleteQueue("default", true), must(i.Queues()))
	})},
	{"RQ-enqueue_many", 10, timeProgram(debianPython, "rq.py")},
	{"Sidekiq-push_bulk", 50, timeProgram("ruby", "sidekiq.rb")},
}

// TestHousekeeping prints the times of the libraries' largest operations here and on redis-server.
// It fails if one fails, causes an election or disturbs a Celery worker, but not if it is slow.
func TestHousekeeping(t *testing.T) {
	slow.Nightly(t)
	needFailoverPrograms(t)
	c := proc.Start(t, proc.Options{Nodes: *housekeepingNodes, RESP: true,
		Env:   []string{proc.ElectionVariable + "=" + proc.DefaultElection},
		Flags: strings.Fields(*housekeepingFlags)})
	leader := c.WaitLeader()
	ready := func(s api.Status) bool { return s.ClusterVersion == api.ClusterVersion }
	term := leader.WaitStatus("the cluster version", ready).Term
	addresses := [...]string{leader.RESP, startRedis(t)}
	// Redis's counterpart of --resp-wait: its error BUSY, after 5 s by default, ends a Celery worker.
	run(t, nil, "redis-cli", "-u", "redis://"+addresses[1],
		"config", "set", "lua-time-limit", "20000")
	workers := [...]*celeryWorker{startCelery(t, addresses[0]), startCelery(t, addresses[1])}

	table := "| operation | jobs | drystone, s | redis-server, s | ratio |\n|---|---|---|---|---|\n"
	for _, row := range housekeeping {
		t.Run(row.name, func(t *testing.T) {
			var seconds [len(addresses)]float64
			jobs := max(*housekeepingJobs*row.percent/100, 1)
			for i, address := range addresses {
				client := redis.NewClient(&redis.Options{Addr: address, ReadTimeout: libraryTimeout})
				must(client.FlushDB(t.Context()).Result())
				client.Close()
				seconds[i] = row.run(t, address, jobs).Seconds()
				workers[i].awaitTasks(t)
			}
			table += fmt.Sprintf("| %s | %d | %.2f | %.2f | %.1f |\n", row.name, jobs,
				seconds[0], seconds[1], seconds[0]/seconds[1])
		})
	}
	fmt.Printf("\n%s\nThe Celery worker has run %d tasks.\n", table, workers[0].awaitTasks(t))
	if log := string(must(os.ReadFile(workers[0].log))); strings.Contains(log, "Traceback") {
		t.Errorf("the Celery worker logs an exception: %s", log)
	}
	if now := leader.WaitStatus("the cluster version", ready).Term; now != term {
		t.Errorf("the term has risen from %d to %d", term, now)
	}
}

func timeProgram(interpreter, script string, arguments ...string) timedOperation {
	return func(t *testing.T, address string, jobs int) time.Duration {
		line := []string{interpreter, "housekeeping_" + script, address, fmt.Sprint(jobs)}
		dir := filepath.Join(installScripts(t), "libraries")
		output := runLibrary(t, dir, nil, append(line, arguments...)...)
		seconds := regexp.MustCompile(`seconds: ([\d.]+)`).FindStringSubmatch(output)
		if seconds == nil {
			t.Fatalf("%s prints no time: %s", line, output)
		}
		return must(time.ParseDuration(seconds[1] + "s"))
	}
}

func timeAsynq(operation func(t *testing.T, i *asynq.Inspector, jobs int)) timedOperation {
	return func(t *testing.T, address string, jobs int) time.Duration {
		connection := asynq.RedisClientOpt{Addr: address, ReadTimeout: libraryTimeout}
		task := asynq.NewTask("mail", make([]byte, 100), asynq.ProcessIn(time.Hour))
		must(enqueueTasks(connection, task, jobs))
		inspector := asynq.NewInspector(connection)
		defer inspector.Close()
		began := time.Now()
		operation(t, inspector, jobs)
		return time.Since(began)
	}
}

// celeryWorker is a worker that always has a task.
type celeryWorker struct {
	client *redis.Client
	log    string // the path of its output
}

func startCelery(t *testing.T, address string) *celeryWorker {
	log := must(os.Create(filepath.Join(t.TempDir(), "celery.log")))
	defer log.Close()
	w := &celeryWorker{redis.NewClient(&redis.Options{Addr: address, DB: 1}), log.Name()}
	command := exec.CommandContext(t.Context(), debianPython, "housekeeping_celery.py", address)
	command.Dir = filepath.Join(installScripts(t), "libraries")
	command.Stdout, command.Stderr, command.WaitDelay = log, log, 5*time.Second
	command.Cancel = func() error { return command.Process.Signal(syscall.SIGQUIT) } // ends its pool
	must(0, command.Start())
	t.Cleanup(func() {
		command.Wait()
		w.client.Close()
	})
	w.awaitTasks(t)
	return w
}

// awaitTasks waits until the worker has taken a new task, and returns how many it has run.
func (w *celeryWorker) awaitTasks(t *testing.T) int64 {
	count := func() int64 { return must(w.client.IncrBy(t.Context(), "tasks", 0).Result()) }
	before := count()
	for end, again := time.Now().Add(time.Minute), time.Tick(20*time.Millisecond); ; <-again {
		if now := count(); now > before+1 {
			return now
		} else if time.Now().After(end) {
			t.Fatalf("the Celery worker has stopped: %s", must(os.ReadFile(w.log)))
		}
	}
}
