package languages

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestDjangoCommand runs the classes of testdata/django/command_checks.py, each on its own node.
func TestDjangoCommand(t *testing.T) {
	t.Parallel()
	needDjango(t)
	classes := []string{"Queues", "Processes", "Packaging", "Stop", "Mistakes", "Reload"}
	for _, class := range classes {
		t.Run(class, func(t *testing.T) {
			t.Parallel()
			p := newDjangoProject(t, startQueue(t).node.HTTP)
			w := startProcess(t, p.command("old", "-m", "unittest", "command_checks."+class+"Test"))
			poll.Eventually(t, "the checks end", func() bool {
				return e2e.IsClosed(w.exited)
			}, poll.Within(10*time.Minute))
			w.wantExit(0)
			w.awaitLog("\nOK\n")
		})
	}
}
