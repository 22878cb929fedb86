package application

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// silentLoop reads each Restore, and writes nothing to Save.
type silentLoop struct{ LogLoop }

func (silentLoop) Run(work func()) error {
	work()
	return nil
}

func (silentLoop) Deliver(task LogTask) []byte {
	if task.Restore != nil {
		_, _ = io.Copy(io.Discard, task.Restore)
	}
	return nil
}

// Release 0.15 has written snapshots without any state. A restored cluster saves its state at once.
func TestLogRestoredFromNoBytesMaySaveNone(t *testing.T) {
	const results = "12345678"
	for state, want := range map[string]error{"": nil, "data": errEmptySave} {
		m := &LogMachine{Loop: silentLoop{}, Views: func() *Views { return nil }}
		if err := m.Restore(strings.NewReader(results + state)); err != nil {
			t.Fatal(err)
		}
		if _, err := m.Snapshot().WriteTo(io.Discard); !errors.Is(err, want) {
			t.Errorf("after a restore of %q, the snapshot ends with %v", state, err)
		}
		m.Apply(&statemachine.Context{}, []byte("x"))
		if _, err := m.Snapshot().WriteTo(io.Discard); !errors.Is(err, errEmptySave) {
			t.Errorf("after a command, the snapshot ends with %v", err)
		}
	}
}
