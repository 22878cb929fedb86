package dispatch

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// This file splits a pipeline from the log into its steps, so that the recovery commands can list
// each write, and can restore the state from before one of them. Each Redis command of the pipeline
// that writes is one step.

func decodePipeline(command []byte) *Exec {
	if o := WriteOf(command); o != nil && execution.KindOf(o) == redis.KindExec {
		if a, err := o.Decode(command); err == nil && a.(*Exec).Pipelined {
			return a.(*Exec)
		}
	}
	return nil
}

// PipelineSteps returns the steps of a pipeline, and nil for any other command of the store.
func PipelineSteps(command []byte) [][]byte {
	if c := decodePipeline(command); c != nil {
		return c.Steps
	}
	return nil
}

// CutPipeline returns an encoded pipeline, shortened to the given number of steps. command must be
// a pipeline.
func CutPipeline(command []byte, steps int) []byte {
	c := decodePipeline(command)
	c.Steps = c.Steps[:steps]
	return EncodeIn(nil, operation.DatabaseOf(command), *c)
}

// ExecutedSteps returns how many steps of a pipeline were executed, given its reply.
func ExecutedSteps(reply []byte) int {
	if r, err := execution.DecodeReply(reply); err == nil && r.Code == execution.OK {
		return len(r.Values)
	}
	return 0
}
