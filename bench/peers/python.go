package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/proof/launch"
)

// pythonGroup is the row group that compares our Python package with Celery and RQ.
const pythonGroup = "python"

// pythonWorkloads have the form drain/SLOTS/TIME, like backlogWorkloads. Each worker slot is a
// process.
var pythonWorkloads = []string{"drain/1/0ms", "drain/4/0ms"}

var requestsPerJob = metric{"", true, func(s load.Sample) float64 { return s.Requests }}

//go:embed queues.py
var pythonProgram []byte

func pythonRows() []row {
	var rates, requests []row
	for _, workload := range pythonWorkloads {
		processes := newDrain(workload).Slots
		workers := fmt.Sprint(processes, " worker processes")
		if processes == 1 {
			workers = "1 worker process"
		}
		for _, peer := range []string{"celery", "rq"} {
			r := newRow(fmt.Sprintf("python/%s/%d", peer, processes), "empty jobs, "+workers,
				throughput, "drystone-python "+workload, peer+" "+workload)
			r.long = true
			rates = append(rates, r)
			r.name += "/requests"
			r.title = "requests for a job, " + workers
			r.metric = requestsPerJob
			requests = append(requests, r)
		}
	}
	return append(rates, requests...)
}

// pythonQueue is the queue of a Python library on running servers.
type pythonQueue struct {
	*trial
	library   string // the library's name in queues.py
	addresses string
	// countRequests returns the number of requests that the servers have received so far.
	countRequests func() (float64, error)

	enqueued int64 // the number of jobs since the workers' start
}

// measurePython starts a cluster for the workloads of our Python package.
func measurePython(ctx context.Context, t *trial) error {
	return offerToPackage(ctx, t,
		func(ctx context.Context, addresses []string, workload string) (load.Turn, error) {
			q := &pythonQueue{
				trial: t, library: "drystone", addresses: strings.Join(addresses, ","),
				countRequests: func() (float64, error) { return countNodeRequests(ctx, addresses) },
			}
			return q.openDrain(ctx, workload)
		})
}

// offerToPackage starts a cluster for a client in another language. It sets t.open to a function
// that calls open with the addresses of all nodes, beginning with the leader's.
func offerToPackage(
	ctx context.Context, t *trial,
	open func(ctx context.Context, addresses []string, workload string) (load.Turn, error),
) error {
	s := &drystoneServer{cluster: t.cluster}
	if err := s.serve(ctx); err != nil {
		return err
	}
	if err := s.warm(ctx); err != nil {
		return err
	}
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		if err := t.findLeader(ctx, func(n *node) bool { return s.leads(ctx, n) }); err != nil {
			return nil, err
		}
		var addresses []string
		for _, n := range t.nodes {
			addresses = append(addresses, n.HTTP)
		}
		return open(ctx, addresses, workload)
	}
	return nil
}

// openPythonPeer returns the load of a workload for Celery or RQ, on the Redis server at address.
// The trial's name selects the library.
func openPythonPeer(ctx context.Context, t *trial, address, workload string) (load.Turn, error) {
	q := &pythonQueue{
		trial: t, library: t.name, addresses: address,
		countRequests: func() (float64, error) {
			return sumMatches(redisReads, askRedis(t.nodes[0], []string{"INFO", "stats"}).Text)
		},
	}
	return q.openDrain(ctx, workload)
}

// openDrain starts the workers of a workload, and returns its load. The workers stay up for all
// benchmark turns, because their start takes longer than a turn. They are paused with SIGSTOP while
// a backlog is enqueued.
func (q *pythonQueue) openDrain(ctx context.Context, workload string) (load.Turn, error) {
	if err := q.startWorkers(newDrain(workload).Slots); err != nil {
		return nil, err
	}
	if err := q.enqueue(ctx, minBacklog); err != nil {
		return nil, err
	}
	if err := q.awaitRuns(ctx); err != nil {
		return nil, err
	}
	var jobs, requests float64
	turn := backlog{
		clear:   func() error { return q.signalWorkers(syscall.SIGSTOP) },
		enqueue: func(b load.Backlog) error { return q.enqueue(ctx, b.Jobs) },
		drain: func(d load.Drain) (time.Duration, error) {
			elapsed, sent, err := q.drain(ctx)
			jobs += float64(d.Jobs)
			requests += sent
			return elapsed, err
		},
	}.open(q.trial, workload)
	isWarm := false
	return func(length time.Duration) (load.Sample, error) {
		sample, err := turn(length)
		sample.Requests = requests / jobs
		if !isWarm {
			isWarm = true
			jobs, requests = 0, 0
		}
		return sample, err
	}, nil
}

// startWorkers replaces the workers of the previous workload.
func (q *pythonQueue) startWorkers(processes int) error {
	if q.worker != nil {
		// After the kill, wait until the nodes are idle. Until a node notices that a worker has gone, it
		// could still deliver a job to that worker's last poll.
		if err := q.stopWorker(); err != nil {
			return err
		}
		q.awaitIdle()
	}
	for name, content := range map[string][]byte{"queues.py": pythonProgram, "runs": nil} {
		if err := os.WriteFile(filepath.Join(q.dir, name), content, 0o600); err != nil {
			return err
		}
	}
	program, err := launch.NewNode(starter, q.dir, uint64(len(q.nodes)+1))
	if err != nil {
		return err
	}
	// The command needs no context, because cluster.close kills the worker program, and the program's
	// children die with it.
	command, err := q.newCommand(context.Background(), "work", processes)
	if err != nil {
		return err
	}
	q.worker = &node{Node: program}
	return program.Start(command, nil)
}

// signalWorkers sends a signal to the process group of the worker program.
func (q *pythonQueue) signalWorkers(signal syscall.Signal) error {
	return syscall.Kill(-q.worker.Process.ID(), signal)
}

func (q *pythonQueue) newCommand(ctx context.Context, action string, count int) (*exec.Cmd, error) {
	source, err := filepath.Abs(q.pythonPackage)
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, q.python, "-B", "queues.py", q.library, q.addresses, action,
		strconv.Itoa(count))
	command.Dir = q.dir
	command.Env = []string{"PATH=" + os.Getenv("PATH"), "PYTHONPATH=" + source}
	return command, nil
}

func (q *pythonQueue) enqueue(ctx context.Context, jobs int) error {
	command, err := q.newCommand(ctx, "enqueue", jobs)
	if err != nil {
		return err
	}
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w (it needs -python with Celery and RQ): %s", err, output)
	}
	q.enqueued += int64(jobs)
	return nil
}

// drain resumes the workers. It returns the time until all jobs have run, and the number of
// requests that the servers received in that time.
func (q *pythonQueue) drain(ctx context.Context) (_ time.Duration, requests float64, _ error) {
	before, err := q.countRequests()
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	if err := q.signalWorkers(syscall.SIGCONT); err != nil {
		return 0, 0, err
	}
	if err := q.awaitRuns(ctx); err != nil {
		return 0, 0, err
	}
	elapsed := time.Since(began)
	after, err := q.countRequests()
	return elapsed, after - before, err
}

// awaitRuns waits until as many jobs have run as were enqueued, and fails if more have run. The
// file "runs" grows by one byte for each run.
func (q *pythonQueue) awaitRuns(ctx context.Context) error {
	for {
		runs, err := os.Stat(filepath.Join(q.dir, "runs"))
		if err := errors.Join(err, q.checkRunning(), ctx.Err()); err != nil {
			return err
		}
		if runs.Size() > q.enqueued {
			return fmt.Errorf("%d jobs have run %d times", q.enqueued, runs.Size())
		}
		if runs.Size() == q.enqueued {
			return nil
		}
		ctxtime.Sleep(ctx, 2*time.Millisecond)
	}
}

var (
	nodeRequests = regexp.MustCompile(`(?m)^drystone_requests_total\{.*\} (\S+)`)
	// redisReads matches Redis's count of socket reads, which stands in for the number of requests:
	// Redis receives a whole pipeline of commands with one read.
	redisReads = regexp.MustCompile(`(?m)^total_reads_processed:(\d+)`)
)

func countNodeRequests(ctx context.Context, addresses []string) (float64, error) {
	var metrics strings.Builder
	for _, address := range addresses {
		request, err := http.NewRequestWithContext(ctx, "GET", "http://"+address+"/metrics", nil)
		if err != nil {
			return 0, err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return 0, err
		}
		_, err = io.Copy(&metrics, response.Body)
		response.Body.Close()
		if err != nil {
			return 0, err
		}
	}
	return sumMatches(nodeRequests, metrics.String())
}

// sumMatches adds up the numbers in text that the pattern's first capture group matches. It fails
// if there are none.
func sumMatches(pattern *regexp.Regexp, text string) (sum float64, _ error) {
	matches := pattern.FindAllStringSubmatch(text, -1)
	if matches == nil {
		return 0, fmt.Errorf("the server's statistics have no line like %s", pattern)
	}
	for _, match := range matches {
		number, err := strconv.ParseFloat(match[1], 64)
		if err != nil {
			return 0, err
		}
		sum += number
	}
	return sum, nil
}
