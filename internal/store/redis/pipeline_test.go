package redis

import (
	"bytes"
	"slices"
	"testing"
)

func FuzzCutPipeline(f *testing.F) {
	steps := [][]byte{EncodeIn(nil, 3, GetString{Key: "a"}), EncodeIn(nil, 0, GetString{Key: "b"})}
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
