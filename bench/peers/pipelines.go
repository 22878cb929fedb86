package main

import (
	"context"
	"strings"

	"github.com/drystone-store/drystone/bench/pipelines"
)

const pipelinesGroup = "pipelines"

// pipelineWorkloads have the form pipelines/PRODUCERS.
var pipelineWorkloads = []string{"pipelines/1", "pipelines/256"}

func isPipelines(workload string) bool { return strings.HasPrefix(workload, "pipelines/") }

func pipelineRows() []row {
	return perCallers(row{
		name: "pipelines/#", title: "whole pipelines of two steps, # producers", metric: throughput,
		ours: "drystone-pipelines pipelines/#", baselines: []series{"river pipelines/#"},
	}, 1, 256)
}

func (c *cluster) startPipelineWorker(ctx context.Context, queue string) error {
	return c.startWorkerProgram(ctx, c.self, pipelines.Mode, queue)
}
