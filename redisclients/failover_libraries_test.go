package redisclients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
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

// jobLibrary is a job library that is set up for Sentinel. It uses database 1, which distinguishes
// its connections from all others.
type jobLibrary struct {
	name             string
	start            startJobs
	backlog          []string // the keys that exist while a job may still run
	popsWithoutLease bool
}

// startJobs starts a producer and a worker, which end with the test. enqueue does not wait. The
// producer records each job as "acknowledged" or "failed", and the worker as "ran". A worker that
// pops without a lease also records "received".
type startJobs func(t *testing.T, sentinels []string, l *jobLedger) (enqueue func(job int))

func jobLibraries(scripts string) []jobLibrary {
	return []jobLibrary{{
		name: "BullMQ", start: jobProgram{"node", filepath.Join(scripts, "failover/bullmq.mjs")}.start,
		backlog: []string{"bull:jobs:wait", "bull:jobs:active"},
	}, {
		name: "asynq", start: startAsynqJobs,
		backlog: []string{"asynq:{default}:pending", "asynq:{default}:active", "asynq:{default}:retry"},
	}, {
		name: "Celery", start: jobProgram{debianPython, "testdata/failover/celery-jobs.py"}.start,
		backlog: []string{"celery", "unacked"}, popsWithoutLease: true,
	}}
}

func startAsynqJobs(t *testing.T, sentinels []string, l *jobLedger) func(int) {
	connection := asynq.RedisFailoverClientOpt{MasterName: "mymaster", SentinelAddrs: sentinels, DB: 1}
	worker := asynq.NewServer(connection, asynq.Config{Concurrency: 4, LogLevel: asynq.FatalLevel})
	must(0, worker.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		time.Sleep(5 * time.Millisecond)
		l.record("ran", must(strconv.Atoi(string(task.Payload()))))
		return nil
	})))
	t.Cleanup(worker.Shutdown)
	producer := asynq.NewClient(connection)
	t.Cleanup(func() { producer.Close() })
	return func(job int) {
		go func() {
			if _, err := producer.Enqueue(asynq.NewTask("job", fmt.Append(nil, job))); err != nil {
				l.record("failed", job)
			} else {
				l.record("acknowledged", job)
			}
		}()
	}
}

// jobProgram is a command that takes a role and the sentinels. As a producer, it reads the numbers
// of jobs from its input. In both roles, it prints lines of an event and a job.
type jobProgram []string

func (p jobProgram) start(t *testing.T, sentinels []string, l *jobLedger) func(int) {
	stdin, jobs, inErr := os.Pipe()
	events, stdout, outErr := os.Pipe()
	must(0, errors.Join(inErr, outErr))
	stderr := must(os.Create(filepath.Join(t.ArtifactDir(), "library.log")))
	go func() {
		for lines := bufio.NewScanner(events); lines.Scan(); {
			event, job := "", 0
			if _, err := fmt.Sscan(lines.Text(), &event, &job); err == nil {
				l.record(event, job)
			}
		}
	}()
	runAs := func(role string) (exited bool) {
		command := exec.Command(p[0], slices.Concat(p[1:], []string{role}, sentinels)...)
		if command.Stdout, command.Stderr = stdout, stderr; role == "producer" {
			command.Stdin = stdin
		}
		child := must(failoverStarter.Start(command, nil))
		select {
		case <-child.Done():
			return true
		case <-t.Context().Done():
			syscall.Kill(-child.ID(), syscall.SIGKILL) // with its own children
			child.Wait()
			return false
		}
	}
	var running sync.WaitGroup
	running.Go(func() {
		if runAs("producer") {
			t.Error("the producer has exited")
		}
	})
	running.Go(func() { // restarts the worker, as a service manager would
		for exits := 0; runAs("worker"); exits++ {
			l.record("exit", exits)
		}
	})
	t.Cleanup(func() {
		running.Wait()
		for _, file := range []*os.File{stdin, jobs, events, stdout, stderr} {
			file.Close()
		}
		if log := must(os.ReadFile(stderr.Name())); t.Failed() {
			t.Logf("the library's log ends with:\n%s", log[max(0, len(log)-4000):])
		}
	})
	return func(job int) { fmt.Fprintln(jobs, job) }
}
