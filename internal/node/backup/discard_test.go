package backup

import (
	"io"
	"path/filepath"
	"testing"
)

// heldState is a state that holds a view of a database until it is discarded.
type heldState struct {
	io.WriterTo
	isDiscarded bool
}

func (s *heldState) Discard() { s.isDiscarded = true }

func TestFullWithoutFileIsDiscarded(t *testing.T) {
	state := &heldState{}
	job := &fullJob{full: &Full{State: state}, path: filepath.Join(t.TempDir(), "missing", "full")}
	if err := job.write(t.Context()); err == nil || !state.isDiscarded {
		t.Errorf("the job ends with %v, and has discarded its state: %v", err, state.isDiscarded)
	}
}
