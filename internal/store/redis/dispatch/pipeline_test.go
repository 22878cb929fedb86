package dispatch

import (
	"bytes"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/store/redis"
)

func FuzzCutPipeline(f *testing.F) {
	steps := [][]byte{
		EncodeIn(nil, 3, redis.GetString{Key: "a"}), EncodeIn(nil, 0, redis.GetString{Key: "b"}),
	}
	f.Add(EncodeIn(nil, 0, Exec{Steps: steps, Pipelined: true}))
	f.Fuzz(func(t *testing.T, command []byte) {
		steps := PipelineSteps(command)
		for n := range steps {
			got := PipelineSteps(CutPipeline(command, n))
			if !slices.EqualFunc(got, steps[:n], bytes.Equal) {
				t.Fatalf("the first %d steps of %q are %q", n, steps, got)
			}
		}
	})
}
