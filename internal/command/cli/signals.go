package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// SignalDebounce is how long after a signal another one counts as the same signal. timeout(1) and
// other tools signal the process and then its group.
const SignalDebounce = 100 * time.Millisecond

// Interruptible returns a context that is cancelled by SIGINT, SIGTERM or SIGHUP. A second signal
// kills the process, unless it follows so soon that it is a duplicate of the first.
func Interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores SIGHUP
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	keep := context.AfterFunc(ctx, func() { time.AfterFunc(SignalDebounce, stop) })
	return ctx, func() { keep(); stop() }
}
