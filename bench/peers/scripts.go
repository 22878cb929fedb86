package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/bench/load"
)

// scriptsGroup is the row group of the job libraries for Redis, which do their work in Lua scripts.
const scriptsGroup = "scripts"

// scriptWorkloads have the form LIBRARY/WORKERS. A worker of asynq fetches one job at a time, and
// each fetch is a write. So the rate of one worker shows the latency of a write, and the rate of
// several workers shows the throughput.
var scriptWorkloads = []string{"bullmq/1", "asynq/1", "asynq/8"}

// scriptCallers is the number of producers, and the concurrency of all workers together.
const scriptCallers = 64

func scriptRows() (all []row) {
	for i, title := range []string{
		"BullMQ's jobs, one worker", "asynq's jobs, one worker", "asynq's jobs, 8 workers",
	} {
		name := scriptWorkloads[i]
		all = append(all,
			newRow(name, title, throughput, "drystone-lua "+name, "redis-lua "+name))
	}
	return all
}

func openScripts(ctx context.Context, t *trial, address, workload string) (load.Turn, error) {
	library, workers := splitWorkload(workload)
	if library == "bullmq" {
		return openBullMQ(ctx, t, address)
	}
	// asynq's workers poll even an empty queue, which would load the machine during the benchmark
	// turns of other systems. So gate is locked between this system's turns, which blocks the workers'
	// polls.
	var gate sync.RWMutex
	turn, err := openAsynq(ctx, t.cluster, address, workers, &gate).start(ctx, t, scriptCallers)
	resume := func() {}
	return func(d time.Duration) (load.Sample, error) {
		resume()
		sample, err := turn(d)
		gate.Lock()
		resume = sync.OnceFunc(gate.Unlock)
		context.AfterFunc(ctx, resume)
		return sample, err
	}, err
}

// asynqConnection is an asynq.RedisConnOpt whose scripts wait while gate is locked.
type asynqConnection struct {
	asynq.RedisClientOpt
	plainHook
	gate  *sync.RWMutex
	waits bool // send waitCommands after each script
}

func (c asynqConnection) MakeRedisClient() any {
	client := c.RedisClientOpt.MakeRedisClient().(*redis.Client)
	client.AddHook(c)
	if c.waits {
		client.AddHook(waitHook{client: client})
	}
	return client
}

func (c asynqConnection) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		// Only scripts take the lock. If a script needs a new connection, the commands of the handshake
		// pass through this hook while the script holds the lock, and must not take it again.
		if isScript(command) {
			c.gate.RLock()
			defer c.gate.RUnlock()
		}
		return next(ctx, command)
	}
}

func isScript(command redis.Cmder) bool { return strings.HasPrefix(command.Name(), "eval") }

// plainHook is embedded in a redis.Hook. It supplies the hooks for dialing and pipelines, which
// change nothing.
type plainHook struct{}

func (plainHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (plainHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// openAsynq returns a queue whose connections close when ctx ends.
func openAsynq(
	ctx context.Context, c *cluster, address string, workers int, gate *sync.RWMutex,
) jobQueue {
	connection := asynqConnection{
		RedisClientOpt: asynq.RedisClientOpt{Addr: address, PoolSize: scriptCallers},
		gate:           gate, waits: c.clientsWait,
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

func openBullMQ(ctx context.Context, t *trial, address string) (load.Turn, error) {
	p, err := startBullMQ(ctx, t.cluster, bullMQProgram, address, t.clientsWait)
	if err != nil {
		return nil, err
	}
	wait := sync.OnceValue(p.wait)
	// The process is killed when ctx ends. If it exits earlier, the next turn returns the error.
	t.clients.Go(func() { _ = wait() })
	samples := bufio.NewScanner(p.stdout)
	return func(d time.Duration) (s load.Sample, err error) {
		fmt.Fprintln(p.stdin, d.Milliseconds())
		if !samples.Scan() {
			return s, cmp.Or(wait(), errors.New("node has ended early"))
		}
		err = json.Unmarshal(samples.Bytes(), &s)
		return s, err
	}, nil
}

// bullMQProcess is a running program of Node.js.
type bullMQProcess struct {
	command *exec.Cmd
	stdin   io.Writer
	stdout  io.Reader
	stderr  bytes.Buffer
}

// startBullMQ runs the JavaScript source in program with Node.js. Its arguments are address, the
// number of callers, the size of a job, and then the values in more. The caller must call wait.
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
