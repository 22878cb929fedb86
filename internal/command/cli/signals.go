package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// SignalDebounce is the interval within which a second signal counts as a duplicate of the first.
// timeout(1) and other tools send two: one to the process, and then one to its process group.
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
