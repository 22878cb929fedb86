package servecmd

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"testing"
	"time"
)

// TestSecondSignal: a second signal just after the first counts as the same one, since timeout(1)
// sends two.
func TestSecondSignal(t *testing.T) {
	signals, stopped := make(chan os.Signal), make(chan struct{})
	go func() {
		signals <- os.Interrupt
		close(stopped)
	}()
	if sig := awaitSecondSignal(signals, time.Now().Add(time.Hour), stopped); sig != nil {
		t.Errorf("an echo (%s) ended the node", sig)
	}
	go func() { signals <- os.Interrupt }()
	if sig := awaitSecondSignal(signals, time.Now().Add(-time.Hour), nil); sig != os.Interrupt {
		t.Errorf("got %v", sig)
	}
}

// The error names the file that this user can't open, not its directory.
func TestPermissionErrorNamesFile(t *testing.T) {
	denied := fmt.Errorf("open the log: %w",
		&fs.PathError{Op: "open", Path: "d/spare", Err: syscall.EACCES})
	err := startError(&servePlan{dir: "d"}, denied)
	if got := err.Error(); got != "d/spare: permission denied" {
		t.Error(got)
	}
}
