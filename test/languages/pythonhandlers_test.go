package languages

import "testing"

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
