package child

import (
	"os"
	"os/signal"
	"syscall"
	"time"
)

// After Ctrl-C, bash ends a script only if it got SIGINT itself and its child died of that signal.
// An exit status of 130 is not enough.

// survivesInterrupt is set if SIGINT cannot kill this process, even without a handler.
var survivesInterrupt = signal.Ignored(os.Interrupt) || os.Getpid() == 1

// PropagateInterrupt kills this process with SIGINT if the command died of Ctrl-C. If the command
// had the terminal, the signal goes to this process's whole group, where it would have gone.
func (e *ExitError) PropagateInterrupt() {
	switch {
	case e.wait.Signal() != syscall.SIGINT:
	case e.interrupted:
		interrupt(os.Getpid())
	case e.foreground:
		interrupt(0)
	}
}

// PropagateInterrupt is for a SIGINT that was caught while no command ran. It kills this process
// with that signal if it can have been a Ctrl-C.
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
		time.Sleep(time.Second) // another thread may get the signal
	}
}
