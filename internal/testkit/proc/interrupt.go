package proc

import (
	"os"
	"os/signal"
)

// AllowInterrupts lets SIGINT kill the processes that a test starts. If a script runs the tests in
// the background, the test process ignores SIGINT, and its children would inherit that setting.
func AllowInterrupts() {
	if signal.Ignored(os.Interrupt) {
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	}
}
