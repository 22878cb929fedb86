package servecmd

import (
	"context"
	"os"
	"time"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// loadStopTimeout replaces StopTimeout while the node is loading its data. No request is in
// progress then, and the directory is consistent at any moment.
const loadStopTimeout = time.Second

// awaitStop lets the node keep serving until a majority of the voters is available without it, for
// at most --stop-wait. If a second signal arrives meanwhile, awaitStop returns that signal at once.
// Otherwise it returns nil.
func (s *running) awaitStop(signals <-chan os.Signal, signalledAt time.Time) os.Signal {
	ctx, cancel := context.WithTimeout(context.Background(), s.stopWait)
	defer cancel()
	decided := make(chan struct{})
	go func() {
		defer close(decided)
		s.Node().AwaitStop(ctx)
	}()
	second := awaitSecondSignal(signals, signalledAt, decided)
	if s.stopWait > 0 && ctx.Err() != nil {
		s.log.Warn("--stop-wait is over, although no majority is known to be available without this "+
			"node: writes may wait until another voter is back", "waited", s.stopWait)
	}
	return second
}

func stoppedImmediately(second os.Signal) error {
	return cli.Errorf("stopped immediately by a second signal (%s); the log on disk is intact", second)
}

// stop shuts the node down gracefully, and logs the attributes in why as the reason. It stops
// waiting for the shutdown at a second signal, and also after a timeout, because a disk may hang.
func (s *running) stop(signals <-chan os.Signal, signalledAt time.Time, why ...any) error {
	what, limit := "rejecting new requests, and finishing those in progress",
		cli.StopTimeout+server.Grace
	select {
	case <-s.Loaded():
	default:
		what, limit = "the node was still loading its data; the data is unchanged", loadStopTimeout
	}
	s.log.Info("stopping: "+what, why...)
	ctx, cancel := context.WithTimeout(context.Background(), cli.StopTimeout)
	defer cancel()
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		s.endWork()
		if err := s.Close(ctx); err != nil {
			s.log.Warn(err.Error(), "bound", cli.StopTimeout)
		}
	}()
	if sig := awaitSecondSignal(signals, signalledAt, doneOrTimeout(stopped, limit)); sig != nil {
		return stoppedImmediately(sig)
	}
	if err := s.Err(); err != nil { // the node had failed when the signal arrived
		return exitError(s.advice, err)
	}
	s.log.Info("stopped")
	return nil
}

// doneOrTimeout returns a channel that is closed when done is closed or limit has passed, whichever
// comes first.
func doneOrTimeout(done <-chan struct{}, limit time.Duration) chan struct{} {
	either := make(chan struct{})
	go func() {
		defer close(either)
		select {
		case <-done:
		case <-time.After(limit):
		}
	}()
	return either
}

// awaitSecondSignal waits for a second signal and returns it, or returns nil once stopped is
// closed. first is the time of the first signal. A signal within cli.SignalDebounce of that time is
// ignored as a duplicate.
func awaitSecondSignal(
	signals <-chan os.Signal, first time.Time, stopped <-chan struct{},
) os.Signal {
	for {
		select {
		case <-stopped:
			return nil
		case sig := <-signals:
			if time.Since(first) > cli.SignalDebounce {
				return sig
			}
		}
	}
}
