package main

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

// nodeJSGroup is the row group that compares our package for Node.js with BullMQ.
const nodeJSGroup = "nodejs"

// nodeJSWorkloads are some of backlogWorkloads and kindWorkloads.
var nodeJSWorkloads = []string{
	"drain/1/0ms", "drain/100/0ms", "drain/100/0ms:2KB", bulkWorkload, "enqueue:2KB",
}

//go:embed nodejs.mjs
var nodeJSProgram string

func nodeJSRows() (all []row) {
	for _, workload := range nodeJSWorkloads {
		r := newRow("nodejs/"+workload, describeBacklog(workload), throughput,
			"drystone-nodejs "+workload, "bullmq "+workload)
		all = append(all, r)
	}
	return all
}

// nodeJSCommand is a line of the input of nodejs.mjs.
type nodeJSCommand struct {
	Action  string `json:"action"`
	Jobs    int    `json:"jobs"`
	Slots   int    `json:"slots"`
	IsLarge bool   `json:"isLarge"`
}

// measureNodeJS starts a cluster for the workloads of our package.
func measureNodeJS(ctx context.Context, t *trial) error {
	entryPoint, err := filepath.Abs(t.nodeJSPackage)
	if err != nil {
		return err
	}
	return offerToPackage(ctx, t,
		func(ctx context.Context, addresses []string, workload string) (load.Turn, error) {
			return openNodeJS(ctx, t, entryPoint, strings.Join(addresses, ","), workload)
		})
}

func openBullMQBacklog(ctx context.Context, t *trial, address, workload string) (load.Turn, error) {
	return openNodeJS(ctx, t, "bullmq", address, workload)
}

// openNodeJS starts nodejs.mjs for a library, and returns the load of a workload.
func openNodeJS(ctx context.Context, t *trial, library, addresses, workload string) (
	load.Turn, error,
) {
	p, err := startBullMQ(ctx, t.cluster, nodeJSProgram, addresses, library)
	if err != nil {
		return nil, err
	}
	wait := sync.OnceValue(p.wait)
	// The process is killed when ctx ends. If it exits earlier, the next command returns the error.
	t.clients.Go(func() { _ = wait() })
	commands := json.NewEncoder(p.stdin)
	replies := bufio.NewScanner(p.stdout)
	send := func(command nodeJSCommand) (time.Duration, error) {
		if commands.Encode(command) != nil || !replies.Scan() {
			return 0, cmp.Or(wait(), errors.New("node has ended early"))
		}
		ms, err := strconv.ParseFloat(replies.Text(), 64)
		return time.Duration(ms * float64(time.Millisecond)), err
	}
	return backlog{
		clear: func() error {
			_, err := send(nodeJSCommand{Action: "clear"})
			return err
		},
		enqueue: func(b load.Backlog) error {
			isLarge := b.Kind == load.LargeJobs
			_, err := send(nodeJSCommand{Action: "enqueue", Jobs: b.Jobs, IsLarge: isLarge})
			return err
		},
		drain: func(d load.Drain) (time.Duration, error) {
			return send(nodeJSCommand{Action: "drain", Jobs: d.Jobs, Slots: d.Slots})
		},
	}.open(t, workload), nil
}
