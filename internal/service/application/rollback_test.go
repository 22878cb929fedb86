package application

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// An operation or timer that panics leaves no trace, whether a node has applied the whole log or
// started from a snapshot.
func TestRollbackOfWriteAndTimer(t *testing.T) {
	app := newTable()
	write(app, "first", func(t *table, ctx Context, keys []string) (string, error) {
		t.put(ctx, pair{"half", "done"})
		return keys[0], nil
	})
	setTimer(app, func(t *table, ctx Context) time.Duration {
		t.put(ctx, pair{"ticks", t.Rows["ticks"] + "."})
		if ctx.LogTime >= 5*time.Second {
			panic("the timer")
		}
		return 0
	})
	put, first := app.Operation("put"), app.Operation("first")
	a, b := app.NewMachine(), app.NewMachine()
	a.Members.Timed, b.Members.Timed = true, true
	for op := range uint64(3 * minUndoSteps) {
		ctx := &statemachine.Context{Op: op + 1, LogTime: op}
		command, want := put.Encode(&pair{"k", strings.Repeat("v", int(op%9))}), `"`
		if op%100 == 99 {
			command, want = first.Encode(&[]string{}), `"panicked"`
		}
		x, y := a.Apply(ctx, command).Reply, b.Apply(ctx, command).Reply
		if !bytes.Equal(x, y) || !strings.Contains(string(x), want) {
			t.Fatalf("op %d: %s and %s", op, x, y)
		}
		if op == 500 {
			var saved bytes.Buffer
			if _, err := a.Snapshot().WriteTo(&saved); err != nil {
				t.Fatal(err)
			}
			if err := b.Restore(&saved); err != nil {
				t.Fatal(err)
			}
		}
	}
	if path, differ := a.Differ(b); differ || a.Hash() != b.Hash() {
		t.Errorf("%s differs", path)
	}
	if rows(a)["half"] != "" || len(rows(a)["ticks"]) != 3*minUndoSteps {
		t.Errorf("%q", rows(a))
	}
	a.Expire(&statemachine.Context{LogTime: 5000})
	if a.Due() != 65_000 || len(rows(a)["ticks"]) != 3*minUndoSteps {
		t.Errorf("after a timer that panics, it is due at %d, and there were %d", a.Due(),
			len(rows(a)["ticks"]))
	}
}

// sorted is a state that package exact cannot save.
type sorted struct {
	table
	Less func(a, b string) bool
}

// An application with its own snapshot functions is rolled back through them.
func TestRollbackWithCustomSnapshot(t *testing.T) {
	app, frozen := New[sorted]("sorted"), 0
	write(app, "put", func(s *sorted, ctx Context, p pair) (string, error) { return s.put(ctx, p) })
	write(app, "fail", func(s *sorted, _ Context, _ none) (none, error) {
		clear(s.Rows)
		panic("as it always does")
	})
	func() {
		defer func() {
			if p := fmt.Sprint(recover()); !strings.Contains(p, "Less") {
				t.Errorf("a state that cannot be saved: %s", p)
			}
		}()
		app.NewInstance()
	}()
	app.Freeze = func(s any) io.WriterTo {
		frozen++
		text, _ := json.Marshal(s.(*sorted).Rows)
		return bytes.NewBuffer(text)
	}
	app.Restore = func(s any, from io.Reader) error {
		return json.NewDecoder(from).Decode(&s.(*sorted).Rows)
	}
	m := app.NewMachine()
	for op := range uint64(9) {
		name, in := "put", any(&pair{"k", fmt.Sprint(op)})
		if op%3 == 2 {
			name, in = "fail", new(none)
		}
		m.Apply(&statemachine.Context{Op: op + 1}, app.Operation(name).Encode(in))
		if got, want := m.state.(*sorted).Rows["k"], fmt.Sprint(op-op%3/2); got != want {
			t.Errorf("after op %d: got %q, want %q", op, got, want)
		}
	}
	if frozen != 4 {
		t.Errorf("the state was frozen %d times", frozen)
	}
}

// The undo log is bounded, even with many small steps and slow checkpoints.
func TestRollbackUndoLogIsBounded(t *testing.T) {
	app := newTable()
	m, command := app.NewMachine(), app.Operation("put").Encode(&pair{"k", "v"})
	for op := range uint64(1000) {
		m.Apply(&statemachine.Context{Op: op + 1}, command)
		m.undo.checkpointTime = time.Hour
	}
	took := len(m.undo.steps) * (int(unsafe.Sizeof(step{})) + len(command))
	if len(m.undo.steps) < 1000 || m.undo.bytes < took {
		t.Errorf("%d steps take %d bytes, but count as %d", len(m.undo.steps), took, m.undo.bytes)
	}
	m.undo.bytes = maxUndoBytes
	m.Apply(&statemachine.Context{Op: 1001}, command)
	if len(m.undo.steps) > 0 {
		t.Errorf("the undo log keeps %d steps beyond its limit", len(m.undo.steps))
	}
}

func TestRollbackKeepsSharing(t *testing.T) {
	m, do, _ := shopAt(api.ExactSince)
	do("buy")
	m.checkpoint()
	do("panic")
	if order, _ := m.state.(*shop).Orders.Get(0); order != m.state.(*shop).Tariff {
		t.Error("the Map and the field no longer share their pointer")
	}
}
