package child

import (
	"os"
	"os/signal"
	"syscall"
	"time"
)

// After Ctrl-C, bash aborts a script only if bash itself received SIGINT and its child died of that
// signal. An exit status of 130 is not enough, so this process must kill itself with SIGINT.

// survivesInterrupt is set if SIGINT cannot kill this process, even without a handler.
var survivesInterrupt = signal.Ignored(os.Interrupt) || os.Getpid() == 1

// PropagateInterrupt kills this process with SIGINT if the command died of Ctrl-C. If the command
// was in the terminal's foreground, the Ctrl-C has reached only the command. PropagateInterrupt
// then signals the whole process group of this process, as the terminal would have done.
func (e *ExitError) PropagateInterrupt() {
	switch {
	case e.wait.Signal() != syscall.SIGINT:
	case e.interrupted:
		interrupt(os.Getpid())
	case e.foreground:
		interrupt(0)
	}
}

// PropagateInterrupt handles a SIGINT that was caught while no command was running. If this process
// is in the terminal's foreground, the signal may have been a Ctrl-C, and PropagateInterrupt kills
// the process with SIGINT.
func PropagateInterrupt() {
	tty := openTerminal(&syscall.SysProcAttr{})
	defer tty.close()
	if tty != nil && tty.inForeground() {
		interrupt(os.Getpid())
	}
}

func interrupt(target int) {
	if !survivesInterrupt {
		signal.Reset(os.Interrupt)
		_ = syscall.Kill(target, syscall.SIGINT)
		time.Sleep(time.Second) // wait to die: another thread may receive the signal
	}
}
