package drystonetest

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

func TestMachine(t *testing.T) {
	app := drystone.New[queue]("queue")
	add := drystone.Write(app, "add", (*queue).add)
	take := drystone.WriteWhen(app, "take", (*queue).hasJob, (*queue).take)
	done := drystone.Write(app, "done", (*queue).done)
	app.Timer((*queue).expire)
	app.Upgrade(2, func(q *queue, ctx *drystone.Context) { q.Ends = ctx.Now })
	m, ctx := NewMachine(app), t.Context()
	if !m.State().Ends.Equal(Began()) {
		t.Errorf("the upgrade has left %v", m.State().Ends)
	}
	job, _ := add.Call(ctx, m, "a")
	if got, err := take.Call(ctx, m, time.Hour); err != nil || got != job {
		t.Fatalf("took %d and not %d, %v", got, job, err)
	}
	looked := m.State().Looked
	if m.Outage(2 * time.Hour); m.State().Looked != looked+1 {
		t.Error("the timer does not run after an outage")
	}
	m.Advance(time.Hour - time.Millisecond)
	if _, err := take.Call(ctx, m, time.Hour); !errors.Is(err, drystone.ErrNotReady) {
		t.Errorf("before the lease ends: %v", err)
	}
	m.Advance(time.Millisecond)
	if _, err := done.Call(ctx, m, job); !errors.Is(err, drystone.ErrRefused) {
		t.Errorf("after the lease has ended: %v", err)
	}
	if passed := m.Now().Sub(Began()); passed != 3*time.Hour {
		t.Errorf("%v have passed", passed)
	}
	if m.Read(ctx, "add", "a", nil) == nil || m.Write(ctx, "ad", "a", nil) == nil ||
		m.Write(ctx, "add", 5, nil) == nil || m.State().Added != 1 {
		t.Error("a wrong call is done")
	}
}

func TestMachinePanicsAtAChangeBeforeAnError(t *testing.T) {
	app := drystone.New[board]("board")
	drystone.Write(app, "spoil", func(b *board, _ *drystone.Context, player string) (int, error) {
		row, _ := b.Rows.Get(player)
		row[0]++
		return 0, errors.New("no")
	})
	inPlace := NewMachine(app)
	inPlace.State().Rows.Set("a", []int{0})
	withInterfaces := NewMachine(newNotebook(false, func(n *notebook, key string) error {
		return errors.Join(n.note(key), errors.New("no"))
	}))
	for _, c := range []struct {
		machine          drystone.Caller
		operation, field string
	}{{inPlace, "spoil", ".Rows["}, {withInterfaces, "note", ".Total"}} {
		t.Run(c.operation, func(t *testing.T) {
			defer func() {
				want := c.operation + " has changed the field " + c.field
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("the panic is %q, want %q", got, want)
				}
			}()
			_ = c.machine.Write(t.Context(), c.operation, "a", nil)
		})
	}
}

// A node recovers from each of these panics. In a test they reach the caller, with their stacks.
func TestMachinePassesPanicsOn(t *testing.T) {
	fail := func(_ *board, _ *drystone.Context, name string) (string, error) {
		return initial(name), nil
	}
	app := drystone.New[board]("board")
	drystone.Write(app, "write", fail)
	drystone.Read(app, "read", fail)
	drystone.WriteWhen(app, "wait", func(_ *board, name string) bool { return initial(name) == "" },
		func(*board, *drystone.Context, string) (string, error) { return "", nil })
	for _, operation := range []string{"write", "read", "wait"} {
		t.Run(operation, func(t *testing.T) {
			defer func() {
				_, isOriginal := recover().(runtime.Error)
				if stack := string(debug.Stack()); !isOriginal || !strings.Contains(stack, ".initial(") {
					t.Errorf("the panic has lost its value or its frames:\n%s", stack)
				}
			}()
			_ = NewMachine(app).Write(t.Context(), operation, "", nil)
		})
	}
}

func TestMachinePassesOnAPanicOfSnapshot(t *testing.T) {
	app := drystone.New[board]("board")
	drystone.Write(app, "write", func(*board, *drystone.Context, int) (int, error) { return 0, nil })
	app.Snapshot(func(*board) io.WriterTo { panic("no view") },
		func(*board, io.Reader) error { return nil })
	defer func() {
		if value := recover(); value != "no view" {
			t.Errorf("the test has received the panic %v", value)
		}
	}()
	_ = NewMachine(app).Write(t.Context(), "write", 1, nil)
}

// An invariant that changes the state must not make Check blame the application's snapshots.
func TestInvariantMayChangeTheState(t *testing.T) {
	type counter struct{ N, Checks int }
	app := drystone.New[counter]("counter")
	drystone.Write(app, "add", func(c *counter, _ *drystone.Context, by int) (int, error) {
		c.N += by
		return c.N, nil
	})
	app.Timer(func(*counter, *drystone.Context) time.Duration { return 0 })
	all := underTest(app)
	h := newRun(t, all, rand.New(rand.NewPCG(1, 0)), newTally(all))
	h.holds = func(state any) error {
		state.(*counter).Checks++
		return nil
	}
	h.upgrade()
	h.steps(5)
}
