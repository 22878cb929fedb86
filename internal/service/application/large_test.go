package application

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A state that is slow to copy is not copied for a comparison. The leader has the results compared.
func TestComparisonDoesNotCopyLargeState(t *testing.T) {
	type state struct{ Rows map[int]int }
	app := New[state]("large")
	m, at := app.NewMachine(), &statemachine.Context{Members: []uint64{1}, Version: api.ExactSince}
	m.Apply(at, app.Announcement(1))
	if m.Apply(at, hashReport{}.command()); m.stateHash == nil || m.comparisonStatus().Slow {
		t.Fatal("a small state is not compared as a whole")
	}
	m.undo.checkpointTime, m.previousCheckpointTime = 2*slowCopyTime, 2*slowCopyTime
	if m.Apply(at, hashReport{}.command()); m.stateHash != nil || m.comparedHash() != 0 {
		t.Error("a large state was copied")
	}
	if !m.comparisonStatus().Slow {
		t.Error("the leader would go on to compare whole states")
	}
	if m.Apply(at, compareResults.command()); m.stateHash != nil || m.comparedHash() != m.Results {
		t.Error("the results are not compared")
	}
}
