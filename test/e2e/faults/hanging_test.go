package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// hold makes every fdatasync of a node hang until release is called, or two minutes are over.
func hold(t *testing.T, n *proc.Node) (release func()) {
	t.Helper()
	return strace(t, n, 2*time.Minute)
}

// strace delays the start of each fdatasync of a node, and returns once that is so. end ends the
// delay, also for calls that are waiting.
func strace(t *testing.T, n *proc.Node, late time.Duration) (end func()) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "strace"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	inject := "inject=fdatasync:delay_enter=" + strconv.FormatInt(late.Microseconds(), 10)
	cmd := exec.Command("strace", "-f", "-p", strconv.Itoa(n.Pid()), "-e", "trace=fdatasync", "-e",
		inject)
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		// It ends by a signal, or with the process.
		_ = cmd.Wait()
		close(ended)
	}()
	end = func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		<-ended
	}
	t.Cleanup(end)
	pace := time.NewTicker(time.Millisecond)
	defer pace.Stop()
	for size := int64(0); size == 0; {
		select {
		case <-pace.C:
		case <-ended:
			text, _ := os.ReadFile(log.Name())
			t.Fatalf("strace: %v: %s", cmd.ProcessState, text)
		}
		// It writes its first line once it is attached.
		info, err := os.Stat(log.Name())
		if err != nil {
			t.Fatal(err)
		}
		size = info.Size()
	}
	return end
}
