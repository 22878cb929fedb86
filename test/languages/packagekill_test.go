package languages

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// A job that hangs in C ends its worker in each delivery, and a shell restarts the worker. The job
// becomes a dead letter, and the other jobs run.
func TestPackageKillAfter(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	q.push("before", "hang", "after")

	const script = "testdata/killedworker.py"
	const restartLoop = `until python3 "$0"; do echo "exited with $?."; sleep 0.1; done`
	shell := exec.Command("sh", "-c", restartLoop, script)
	shell.Env = pythonCommand(t, []string{"DRYSTONE_ENDPOINTS=" + q.node.HTTP}, script).Env
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	w := startProcess(t, shell, script)
	t.Cleanup(func() {
		if t.Failed() { // The shell's worker may still run.
			_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // it may have exited
		}
	})

	w.awaitLog("exited with 1.")
	w.awaitLog("began after.")
	w.wantExit(0)
	if got := q.counts(); got.Done != 2 || got.Dead != 1 {
		t.Errorf("the queue has %+v, want 2 done jobs and 1 dead letter", got)
	}
	for _, line := range []string{"began hang.", "in hang_in_c", "exited with 1."} {
		if got := strings.Count(w.log(), line); got != 2 {
			t.Errorf("the log has %q %d times, want once for each of 2 deliveries", line, got)
		}
	}
}
