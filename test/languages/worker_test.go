package languages

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/test/e2e"
)

// worker is a process of a client in any language. It ends with the test.
type worker struct {
	t       *testing.T
	command *exec.Cmd
	logPath string // the file with its standard output and error
	exited  chan struct{}
}

// startProcess starts a worker that consists of the given scripts.
func startProcess(t *testing.T, command *exec.Cmd, scripts ...string) *worker {
	t.Helper()
	w := &worker{
		t: t, command: command,
		logPath: filepath.Join(t.TempDir(), "worker.log"), exited: make(chan struct{}),
	}
	// Go's cache of results notices a change of the scripts only if the test opens them.
	for _, script := range scripts {
		_, err := os.ReadFile(script)
		must(t, err)
	}
	log, err := os.Create(w.logPath)
	must(t, err)
	defer log.Close()
	w.command.Stdout = log
	w.command.Stderr = log
	must(t, w.command.Start())
	go func() {
		defer close(w.exited)
		_ = w.command.Wait() // wantExit checks the status
	}()
	t.Cleanup(func() {
		_ = w.command.Process.Kill() // it may have exited
		<-w.exited
		if t.Failed() {
			t.Logf("--- end of the worker's log\n%s", w.logTail())
		}
	})
	return w
}

// startSelf starts the test binary as a worker. TestMain has the modes.
func startSelf(t *testing.T, env []string, mode string, args ...string) *worker {
	self, err := os.Executable()
	must(t, err)
	command := exec.Command(self, append([]string{mode}, args...)...)
	command.Env = append(os.Environ(), env...)
	return startProcess(t, command)
}

// plainEnvironment returns the variables with which a worker reaches a cluster without TLS.
func plainEnvironment(endpoints ...string) []string {
	return []string{
		"DRYSTONE_ENDPOINTS=" + strings.Join(endpoints, ","),
		"DRYSTONE_TOKEN=", "DRYSTONE_CA=", "DRYSTONE_CLIENT_CERT=",
	}
}

func (w *worker) log() string {
	text, err := os.ReadFile(w.logPath)
	must(w.t, err)
	return string(text)
}

func (w *worker) logTail() string {
	text := w.log()
	return text[max(0, len(text)-8000):]
}

// awaitLog waits until the worker has printed a string.
func (w *worker) awaitLog(want string) {
	w.t.Helper()
	poll.Eventually(w.t, "the worker prints "+want, func() bool {
		hasExited := e2e.IsClosed(w.exited)
		isPrinted := strings.Contains(w.log(), want)
		if hasExited && !isPrinted {
			w.t.Fatalf("the worker has exited, and has not printed %q", want)
		}
		return isPrinted
	})
}

// rejectLog fails the test if the worker has printed a string.
func (w *worker) rejectLog(unwanted string) {
	w.t.Helper()
	if strings.Contains(w.log(), unwanted) {
		w.t.Errorf("the worker has printed %q", unwanted)
	}
}

// beginStop sends a signal, and waits until the worker has handled it.
func (w *worker) beginStop(signal syscall.Signal) {
	w.t.Helper()
	must(w.t, w.command.Process.Signal(signal))
	w.awaitLog("stopping")
}

// stop stops the worker gracefully.
func (w *worker) stop() {
	w.t.Helper()
	w.beginStop(syscall.SIGTERM)
	w.wantExit(0)
}

// wantExit waits for the worker's exit status, which is -1 if a signal has killed it.
func (w *worker) wantExit(want int) {
	w.t.Helper()
	poll.Eventually(w.t, "the worker exits", func() bool { return e2e.IsClosed(w.exited) })
	if got := w.command.ProcessState.ExitCode(); got != want {
		w.t.Fatalf("the worker exited with status %d, want %d", got, want)
	}
}

// started returns the beginning of the line that testworker.py prints before it runs a job. The
// number of the delivery follows.
func started(value string) string {
	return fmt.Sprintf("started %x ", sha256.Sum256([]byte(value)))
}

// finished is like started for the line after a successful run.
func finished(value string) string {
	return fmt.Sprintf("finished %x ", sha256.Sum256([]byte(value)))
}

// newLongJob returns the value of a job that runs until finish is called, or its lease is lost.
func newLongJob(t *testing.T) (value string, finish func()) {
	path := filepath.Join(t.TempDir(), "finish")
	return "wait for " + path, func() { must(t, os.WriteFile(path, nil, 0o600)) }
}
