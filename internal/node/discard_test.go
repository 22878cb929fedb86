package node

import (
	"io"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/service/application"
)

// freezingLoop is a program's loop that counts the views that it has released.
type freezingLoop struct{ released int }

func (l *freezingLoop) Run(work func()) error {
	work()
	return nil
}

func (l *freezingLoop) Fail(err error) { panic(err) }

func (l *freezingLoop) Deliver(task application.LogTask) []byte {
	task.Freeze(func(io.Writer) error {
		l.released++
		return nil
	})
	return nil
}

// Discard reaches the program's view through all wrappers, also before the view is taken.
func TestDiscardedBackupReleasesItsView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop, views := &freezingLoop{}, new(application.Views)
		machine := &application.LogMachine{Loop: loop, Views: func() *application.Views { return views }}
		future := &futureState{frozen: make(chan io.WriterTo, 1)}
		full := &backup.Full{State: future}
		full.Discard()
		snapshot := statemachine.New(machine, statemachine.Options{}).SnapshotOnce()
		future.frozen <- watchedState{content: snapshot}
		full.Discard()
		synctest.Wait()
		if loop.released != 1 {
			t.Errorf("the view was released %d times", loop.released)
		}
		runtime.KeepAlive(snapshot) // the garbage collector would release it too
	})
}
