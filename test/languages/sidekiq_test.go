package languages

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

func TestSidekiqTLSAndToken(t *testing.T) {
	t.Parallel()
	a := startSidekiqApp(t, proc.Options{Nodes: 1}, true)
	a.enqueue("default", "fork", "enqueue") // A child's exit must not end the parent's TLS sessions.
	w := a.startWorker("{}")
	w.awaitLog(finished("fork"))
	w.awaitLog(finished("enqueued"))
	w.stop()
	a.awaitWaiting("default", 0)
}
