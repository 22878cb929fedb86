package application

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// TestRestoreWaitsForViews: the function of every view has returned before the loop gets Restore,
// which may close the database that the view reads.
func TestRestoreWaitsForViews(t *testing.T) {
	var views Views
	var open atomic.Int32
	writing := make(chan struct{})
	signalWriting := sync.OnceFunc(func() { close(writing) })
	writeForever := func(w io.Writer) (err error) {
		defer open.Add(-1)
		signalWriting()
		for err == nil {
			_, err = w.Write([]byte("row"))
		}
		time.Sleep(20 * time.Millisecond) // a Restore that does not wait overtakes the release
		return err
	}
	restores := 0
	m := LogMachine{Views: func() *Views { return &views }, Loop: loopBody(func(task LogTask) {
		if task.Freeze != nil {
			open.Add(1)
			task.Freeze(writeForever)
			return
		}
		restores++
		if n := open.Load(); n > 0 {
			t.Errorf("the loop gets Restore while %d views are open", n)
		}
	})}
	defer views.Close()

	for _, state := range []string{"being written", "not written yet"} {
		snapshot := m.Snapshot()
		result := make(chan error, 1)
		write := func() {
			_, err := snapshot.WriteTo(io.Discard)
			result <- err
		}
		if state == "being written" {
			go write()
			<-writing
		}
		if err := m.Restore(bytes.NewReader(make([]byte, resultsBytes))); err != nil || t.Failed() {
			t.Fatalf("a restore with a view that is %s: %v", state, err)
		}
		if state == "not written yet" {
			write()
		}
		if err := <-result; !errors.Is(err, statemachine.ErrAbandoned) {
			t.Errorf("the snapshot that was %s ends with %v", state, err)
		}
	}
	if restores != 2 {
		t.Errorf("the loop got Restore %d times, want 2", restores)
	}
}
