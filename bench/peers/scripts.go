package main

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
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
		all = append(all, newRow(name, title, throughput, 0.5, "drystone-lua "+name, "redis-lua "+name))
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
				return measureAsynq(ctx, t.cluster, address, workers)
			}
			return measureBullMQ(ctx, t.cluster, address)
		}); err != nil {
			return err
		}
	}
	return nil
}

func measureAsynq(ctx context.Context, c *cluster, address string, workers int) (
	load.Sample, error,
) {
	queue := fmt.Sprint("jobs", workers)
	connection := asynq.RedisClientOpt{Addr: address, PoolSize: scriptCallers}
	producer := asynq.NewClient(connection)
	defer producer.Close()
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
	}.measure(ctx, c, scriptCallers)
}

//go:embed bullmq.mjs
var bullMQProgram string

func measureBullMQ(ctx context.Context, c *cluster, address string) (s load.Sample, _ error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout+c.warmUp+c.duration)
	defer cancel()
	command := exec.CommandContext(ctx, "node", "--input-type=module", "--eval", bullMQProgram,
		address, fmt.Sprint(scriptCallers), fmt.Sprint(load.ValueBytes),
		fmt.Sprint(c.warmUp.Milliseconds()), fmt.Sprint(c.duration.Milliseconds()))
	var stderr bytes.Buffer
	command.Dir, command.Stderr = c.npmDir, &stderr
	stdout, err := command.StdoutPipe()
	if err != nil {
		return s, err
	}
	if err := command.Start(); err != nil {
		return s, fmt.Errorf("%w (it needs Node.js, and BullMQ in %s)", err, c.npmDir)
	}
	samples := json.NewDecoder(stdout)
	warmUpErr := samples.Decode(&s)
	all, leader := load.CPUTime(c.pids()...), load.CPUTime(c.pids()[0])
	err = samples.Decode(&s)
	jobs := s.PerSecond * s.Seconds
	s.CPU = float64((load.CPUTime(c.pids()...) - all).Microseconds()) / jobs
	s.LeaderCPU = float64((load.CPUTime(c.pids()[0]) - leader).Microseconds()) / jobs
	if err := cmp.Or(command.Wait(), warmUpErr, err); err != nil {
		return s, fmt.Errorf("node: %w: %s", err, &stderr)
	}
	return s, nil
}
