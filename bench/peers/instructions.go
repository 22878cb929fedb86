package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

var instructions = metric{"", true, func(s load.Sample) float64 { return s.Instructions }}

// instructionsMode counts the instructions that a single node, and redis-server, execute in user
// space for a job of BullMQ.
func instructionsMode(o *options) func(context.Context) error {
	o.rounds, o.command = 1, "make instructions INSTRUCTIONS"
	jobs := flag.Int("jobs", 1000, "number of jobs to count, after as many to warm up")
	packet := flag.Int("packet", 4, "number of scripts in each packet; 0 leaves it to BullMQ")
	keep := flag.String("profile", "", "keep callgrind's output in this directory")
	flag.StringVar(&o.resultsPath, "save", "", "save the results to this file")
	declareNPMFlag(o)
	declareAgainstFlag(o)
	setUsage("make instructions INSTRUCTIONS='FLAGS'", nil)
	return func(ctx context.Context) error {
		if *jobs < 1 || *packet < 0 || flag.NArg() > 0 {
			return errUsage
		}
		if _, err := exec.LookPath("valgrind"); err != nil {
			return errors.New("valgrind is not installed")
		}
		count, workloads := countInstructions(*jobs, *packet, *keep), []string{"bullmq"}
		return run(ctx, o, plan{
			rows: []row{newRow("instructions", "instructions for a job of BullMQ", instructions,
				"drystone bullmq", "redis bullmq")},
			experiments: []experiment{
				{"drystone", 1, underCallgrind(count.onEmptyDrystone), workloads},
				{"redis", 1, underCallgrind(count.onRedis), workloads},
			},
		}, os.Stdout)
	}
}

func (measure redisLoad) onEmptyDrystone(ctx context.Context, t *trial) error {
	s := &drystoneServer{cluster: t.cluster, resp: true}
	// Under callgrind, a node is so slow that it could wrongly report a stalled disk.
	if err := s.serve(ctx, "--disk-timeout", "1m"); err != nil {
		return err
	}
	if err := errors.Join(s.awaitUpgraded(ctx), s.settle(ctx)); err != nil {
		return err
	}
	return measure(ctx, t, func() (string, error) { return t.nodes[0].RESP, nil })
}

func underCallgrind(run func(context.Context, *trial) error) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error {
		t.wrapper = []string{
			"env", "GODEBUG=asyncpreemptoff=1", // callgrind cannot follow Go's preemption by signals
			"valgrind", "--tool=callgrind", "--instr-atstart=no", "--fair-sched=yes", vgdbFlag(t),
			"--callgrind-out-file=" + filepath.Join(t.dir, "counts"),
		}
		return run(ctx, t)
	}
}

// vgdbFlag returns the flag that puts the named pipes of vgdb in the trial's directory. vgdb is the
// tool that sends commands to callgrind.
func vgdbFlag(t *trial) string { return "--vgdb-prefix=" + filepath.Join(t.dir, "vgdb") }

func countInstructions(jobs, packet int, profileDir string) redisLoad {
	return func(ctx context.Context, t *trial, leader func() (string, error)) error {
		address, err := leader()
		if err != nil {
			return err
		}
		var ends []time.Time
		// The backlog keeps the queue from running empty, so the worker never waits for a job. Each job
		// then costs two script calls, however slow the server is.
		l := countedLoad{backlog: 2 * scriptCallers, warmUp: jobs, jobs: jobs, packet: packet}
		l.endPhase = func() error {
			command := []string{"status", "instrumentation on", "dump"}[len(ends)]
			ends = append(ends, time.Now())
			output, err := exec.CommandContext(ctx, "vgdb", vgdbFlag(t), command).CombinedOutput()
			if err != nil {
				return fmt.Errorf("vgdb %s: %w: %s", command, err, output)
			}
			return nil
		}
		if err := l.runBullMQ(ctx, t.cluster, address); err != nil {
			return err
		}
		path := filepath.Join(t.dir, "counts.1")
		if profileDir != "" {
			counts, err := os.ReadFile(path)
			if err := errors.Join(err, os.MkdirAll(profileDir, 0o777),
				os.WriteFile(filepath.Join(profileDir, t.name+".callgrind"), counts, 0o666)); err != nil {
				return err
			}
		}
		total, _ := strconv.Atoi(findInFile(path, `\ntotals: (\d+)`, ""))
		if total == 0 {
			return errors.New("callgrind has counted no instructions")
		}
		seconds := ends[2].Sub(ends[1]).Seconds()
		return t.keep(t.workloads[0], load.Sample{
			Seconds: seconds, PerSecond: float64(jobs) / seconds, Instructions: float64(total / jobs),
		})
	}
}
