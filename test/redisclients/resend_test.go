package redisclients

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestResendWithDefaults lets go-redis, ioredis and redis-py write with their default settings
// while the majority stalls. Each write increments a counter of its own, alone or in a pipeline. No
// counter may exceed 1, and the counter of an acknowledged write must be 1.
func TestResendWithDefaults(t *testing.T) {
	slow.Nightly(t)
	python := os.Getenv("TEST_REDIS_PYTHON")
	if python == "" {
		slow.Lacks(t, "redis-py (set TEST_REDIS_PYTHON)")
	}
	scripts := installScripts(t)
	t.Parallel()
	clients := map[string]func(t *testing.T, address string) *countingWriter{
		"go-redis": startGoRedisWriter,
		"ioredis": func(t *testing.T, address string) *countingWriter {
			return startWriterProgram(t, "node", filepath.Join(scripts, "resend.mjs"), address)
		},
		"redis-py": func(t *testing.T, address string) *countingWriter {
			return startWriterProgram(t, python, filepath.Join(scripts, "resend.py"), address)
		},
	}
	for name, startWriter := range clients {
		for _, stall := range []time.Duration{3 * time.Second, 7 * time.Second, 24 * time.Second} {
			// Each client has its own cluster, because only the first writes of a stall enter the log.
			t.Run(fmt.Sprint(name, "/", stall), func(t *testing.T) {
				t.Parallel()
				c := proc.Start(t, proc.Options{Nodes: 3, RESP: true, Flags: stableLeader})
				leader, followers := c.WaitLeader(), c.Followers()
				w := startWriter(t, leader.RESP)
				w.writeFor(time.Second)
				w.awaitOutcomes(t)
				for _, n := range followers {
					n.Pause()
				}
				w.writeFor(stall)
				for _, n := range followers {
					n.Resume()
				}
				w.writeFor(2 * time.Second)
				w.awaitOutcomes(t)
				w.check(t, leader.RESP)
			})
		}
	}
}

// countingWriter is a client whose write number N increments the key n:N. For an odd N, it does
// so in a pipeline, behind a SET.
type countingWriter struct {
	start        func(write int) // does not wait
	started      int
	ended        atomic.Int64
	acknowledged sync.Map // its keys are the numbers of writes
}

// writeFor starts a write every 100 ms, so that a stall ends at many different ages of a write.
func (w *countingWriter) writeFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		w.start(w.started)
		w.started++
	}
}

func (w *countingWriter) awaitOutcomes(t *testing.T) {
	pollUntil(t, "the outcomes of all writes", func() bool { return int(w.ended.Load()) == w.started })
}

func (w *countingWriter) record(write int, isAcknowledged bool) {
	if isAcknowledged {
		w.acknowledged.Store(write, true)
	}
	w.ended.Add(1)
}

// check compares the counters with the outcomes. The address must be that of the writer's node.
func (w *countingWriter) check(t *testing.T, address string) {
	r := redis.NewClient(&redis.Options{Addr: address, ReadTimeout: proc.Timeout})
	defer r.Close()
	// This write comes after all earlier writes of the node.
	pollUntil(t, "a write", func() bool { return r.Set(t.Context(), "last", 1, 0).Err() == nil })
	acknowledged, applied, doubled := 0, 0, 0
	for write := range w.started {
		count, err := r.Get(t.Context(), fmt.Sprint("n:", write)).Int()
		if err != nil && err != redis.Nil {
			t.Fatal(err)
		}
		_, isAcknowledged := w.acknowledged.Load(write)
		if count > 1 || isAcknowledged && count == 0 {
			t.Errorf("write %d counts %d times; acknowledged: %v", write, count, isAcknowledged)
		}
		if isAcknowledged {
			acknowledged++
		}
		if count > 0 {
			applied++
		}
		if count > 1 {
			doubled++
		}
	}
	t.Logf("%d writes, %d acknowledged, %d applied, %d of them more than once",
		w.started, acknowledged, applied, doubled)
	if acknowledged == 0 {
		t.Error("no write was acknowledged")
	}
}

func startGoRedisWriter(t *testing.T, address string) *countingWriter {
	r := redis.NewClient(&redis.Options{Addr: address})
	t.Cleanup(func() { r.Close() })
	w := &countingWriter{}
	increment := func(write int) error {
		key := fmt.Sprint("n:", write)
		if write%2 == 0 {
			return r.Incr(t.Context(), key).Err()
		}
		pipeline := r.Pipeline()
		pipeline.Set(t.Context(), "latest", write, 0)
		pipeline.Incr(t.Context(), key)
		_, err := pipeline.Exec(t.Context())
		return err
	}
	w.start = func(write int) {
		go func() { w.record(write, increment(write) == nil) }()
	}
	return w
}

// startWriterProgram starts a script that reads the numbers of writes from its input, and prints
// "acknowledged N" or "failed N".
func startWriterProgram(t *testing.T, interpreter, script, address string) *countingWriter {
	command := exec.CommandContext(t.Context(), interpreter, script, address)
	command.Stderr = t.Output()
	input, output := must(command.StdinPipe()), must(command.StdoutPipe())
	must(0, command.Start())
	t.Cleanup(func() { command.Wait() })
	w := &countingWriter{}
	w.start = func(write int) { fmt.Fprintln(input, write) }
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			outcome, write := "", 0
			must(fmt.Sscan(lines.Text(), &outcome, &write))
			w.record(write, outcome == "acknowledged")
		}
	}()
	return w
}
