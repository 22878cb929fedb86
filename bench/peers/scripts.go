package main

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"github.com/hibiken/asynq"

	"github.com/drystone-store/drystone/bench/load"
)

// scriptsGroup has the job libraries for Redis, which do their work in Lua scripts.
const scriptsGroup = "scripts"

// scriptWorkloads are LIBRARY/WORKERS. A worker of asynq fetches one job at a time, so a single one
// measures the latency of a write, and several the throughput.
var scriptWorkloads = []string{"bullmq/1", "asynq/1", "asynq/8"}

// scriptCallers is the number of producers, and the concurrency of all workers together.
const scriptCallers = 64

func scriptRows() (all []row) {
	for i, title := range []string{
		"BullMQ's jobs, one worker", "asynq's jobs, one worker", "asynq's jobs, 8 workers",
	} {
		name := scriptWorkloads[i]
		all = append(all,
			newRow(name, title, throughput, noTarget, "drystone-lua "+name, "redis-lua "+name))
	}
	return all
}

// measureScripts measures each workload on a new queue.
func measureScripts(ctx context.Context, t *trial, leader func() (string, error)) error {
	for _, workload := range t.workloads {
		address, err := leader()
		if err != nil {
			return err
		}
		if err := t.measure(ctx, workload, func() (load.Sample, error) {
			if library, workers := splitWorkload(workload); library == "asynq" {
				ctx, disconnect := context.WithCancel(ctx)
				defer disconnect()
				return openAsynq(ctx, t.cluster, address, workers).measure(ctx, t.cluster, scriptCallers)
			}
			return measureBullMQ(ctx, t.cluster, address)
		}); err != nil {
			return err
		}
	}
	return nil
}

// openAsynq returns a queue whose connections close when ctx ends.
func openAsynq(ctx context.Context, c *cluster, address string, workers int) jobQueue {
	plain := asynq.RedisClientOpt{Addr: address, PoolSize: scriptCallers}
	var connection asynq.RedisConnOpt = plain
	if c.clientsWait {
		connection = waitingConnection{plain}
	}
	queue, producer := fmt.Sprint("jobs", workers), asynq.NewClient(connection)
	context.AfterFunc(ctx, func() { producer.Close() })
	return jobQueue{
		push: func(ctx context.Context, _ int, job []byte) error {
			_, err := producer.EnqueueContext(ctx, asynq.NewTask("job", job), asynq.Queue(queue))
			return err
		},
		work: func(ctx context.Context, handle func([]byte)) error {
			ctx, fail := context.WithCancelCause(ctx)
			defer fail(nil)
			var running sync.WaitGroup
			for range workers {
				worker := asynq.NewServer(connection, asynq.Config{
					Concurrency: scriptCallers / workers, Queues: map[string]int{queue: 1},
					TaskCheckInterval: 5 * time.Millisecond, LogLevel: asynq.ErrorLevel,
				})
				if err := worker.Start(asynq.HandlerFunc(func(_ context.Context, job *asynq.Task) error {
					handle(job.Payload())
					return nil
				})); err != nil {
					fail(err)
				}
				running.Go(func() {
					<-ctx.Done()
					worker.Shutdown()
				})
			}
			running.Wait()
			return context.Cause(ctx)
		},
	}
}

//go:embed bullmq.mjs
var bullMQProgram string

func measureBullMQ(ctx context.Context, c *cluster, address string) (s load.Sample, _ error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout+c.warmUp+c.duration)
	defer cancel()
	p, err := startBullMQ(ctx, c, bullMQProgram, address,
		c.warmUp.Milliseconds(), c.duration.Milliseconds(), c.clientsWait)
	if err != nil {
		return s, err
	}
	samples := json.NewDecoder(p.stdout)
	warmUpErr := samples.Decode(&s)
	all, leader := load.CPUTime(c.pids()...), load.CPUTime(c.pids()[0])
	err = samples.Decode(&s)
	jobs := s.PerSecond * s.Seconds
	s.CPU = float64((load.CPUTime(c.pids()...) - all).Microseconds()) / jobs
	s.LeaderCPU = float64((load.CPUTime(c.pids()[0]) - leader).Microseconds()) / jobs
	return s, cmp.Or(p.wait(), warmUpErr, err)
}

// bullMQProcess is a running program of Node.js.
type bullMQProcess struct {
	command *exec.Cmd
	stdin   io.Writer
	stdout  io.Reader
	stderr  bytes.Buffer
}

// startBullMQ passes a program the address, the number of callers, the size of a job, and more
// arguments. The caller must call wait.
func startBullMQ(ctx context.Context, c *cluster, program, address string, more ...any) (
	_ *bullMQProcess, err error,
) {
	arguments := []string{"--input-type=module", "--eval", program, address}
	for _, argument := range append([]any{scriptCallers, load.ValueBytes}, more...) {
		arguments = append(arguments, fmt.Sprint(argument))
	}
	p := &bullMQProcess{command: exec.CommandContext(ctx, "node", arguments...)}
	p.command.Dir, p.command.Stderr = c.npmDir, &p.stderr
	if p.stdin, err = p.command.StdinPipe(); err != nil {
		return nil, err
	}
	if p.stdout, err = p.command.StdoutPipe(); err != nil {
		return nil, err
	}
	if err := p.command.Start(); err != nil {
		return nil, fmt.Errorf("%w (it needs Node.js, and BullMQ in %s)", err, c.npmDir)
	}
	return p, nil
}

func (p *bullMQProcess) wait() error {
	if err := p.command.Wait(); err != nil {
		return fmt.Errorf("node: %w: %s", err, &p.stderr)
	}
	return nil
}
