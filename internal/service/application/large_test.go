package application

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A state that is slow to copy is compared too, but a replay does not copy it for each comparison.
func TestComparisonCopiesLargeStateRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type state struct{ Rows map[int]int }
		app := New[state]("large")
		m, at := app.NewMachine(), &statemachine.Context{Members: []uint64{1}, Version: api.ExactSince}
		m.Apply(at, app.Announcement(1))
		m.undo.checkpointTime = time.Second
		m.previousCheckpointTime = time.Second
		m.Apply(at, hashReport{}.command())
		if m.stateHash == nil || !m.comparisonStatus().Slow {
			t.Fatal("a large state is not compared as a whole, or does not count as slow")
		}
		m.lastCopy.took = time.Second
		m.lastCopy.total = copyAllowance
		m.Apply(at, hashReport{}.command())
		if m.stateHash != nil || m.comparedHash() != 0 {
			t.Error("a large state was copied twice in a row")
		}
		m.Apply(at, compareResults.command())
		if m.stateHash != nil || m.comparedHash() != m.Results {
			t.Error("the results are not compared")
		}
		time.Sleep(copyPauseFactor * time.Second)
		m.Apply(at, hashReport{}.command())
		if m.stateHash == nil {
			t.Error("a large state is not copied again after a pause")
		}
	})
}
