package proc

import (
	"os"
	"os/signal"
)

// AllowInterrupts lets SIGINT kill the processes that a test starts. If the tests run in the
// background of a script, they ignore it, and their children would inherit that.
func AllowInterrupts() {
	if signal.Ignored(os.Interrupt) {
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	}
}
