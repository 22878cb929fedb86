package languages

import (
	"strings"
	"sync/atomic"
	"testing"
)

// Whatever kind of callable the handler is, a job is acknowledged only after it has run.
func TestPythonHandlerKinds(t *testing.T) {
	t.Parallel()
	failing := []string{"error", "cancel", "exit", "exit in task", "error in thread", "not called"}
	succeeding := []string{"coroutine", "nested coroutine", "partial", "callable", "awaitable",
		"future", "generator", "async generator", "own loop"}
	q := startQueue(t)
	q.push(failing...)
	q.push(succeeding...)
	w := startPython(t, []string{"DRYSTONE_ENDPOINTS=" + q.node.HTTP}, "testdata/handlers.py", "jobs")
	q.awaitCounts(counts{Done: len(succeeding), Failed: len(failing), Dead: len(failing)})
	for _, job := range succeeding {
		w.awaitLog("ran " + job + ".")
	}
	w.rejectLog("ran exit in task")
	w.awaitLog("without calling it")
}

// The tasks of a failed job end before its nack. The tasks of an earlier job survive, even those
// that it has started during the failed job.
func TestPythonFailedJobLeavesNoTask(t *testing.T) {
	t.Parallel()
	failing := []string{"future", "error", "cancel", "exit", "subtask", "exit in cleanup",
		"generator", "async generator", "use the pool"}
	q := startQueue(t)
	var running atomic.Pointer[worker]
	var nacks atomic.Int64
	proxy := q.startProxy(func(x exchange) {
		if x.operation == "nack" {
			job := failing[min(int(nacks.Add(1)), len(failing))-1]
			if !strings.Contains(running.Load().log(), "ended "+job+".") {
				t.Errorf("the job %q has an unfinished task at its nack", job)
			}
		}
		x.forward(x)
	})
	env := []string{"DRYSTONE_ENDPOINTS=" + proxy}
	running.Store(startPython(t, env, "testdata/leftovers.py", "jobs"))
	q.push(failing[0], "open the pool") // The first job finds a loop that the worker has never run.
	q.push(failing[1:]...)
	q.push("last")
	q.awaitCounts(counts{Done: 2, Failed: len(failing), Dead: len(failing)})
}

// An error that cannot be formatted fails only its job, and the dead letter names its type.
func TestPythonUnprintableError(t *testing.T) {
	t.Parallel()
	failing := []string{"number", "exit", "cancel", "interrupt", "recursion", "fields"}
	q := startQueue(t)
	q.push(failing...)
	q.push("next")
	w := startPython(t, []string{"DRYSTONE_ENDPOINTS=" + q.node.HTTP}, "testdata/errors.py", "jobs")
	w.awaitLog("ran next.")
	q.awaitCounts(counts{Done: 1, Failed: len(failing), Dead: len(failing)})
	for _, want := range []string{
		"NumberError", "RaisingError", "RecursiveError", "FieldsError: no mailbox",
	} {
		q.wantDeadError(want)
	}
}
