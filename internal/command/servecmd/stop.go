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

// awaitStop goes on serving until a majority is available without this node, for --stop-wait at
// most. It returns a second signal that arrives meanwhile, or nil.
func (s *running) awaitStop(signals <-chan os.Signal, signalledAt time.Time) os.Signal {
	ctx, cancel := context.WithTimeout(context.Background(), s.stopWait)
	defer cancel()
	decided := make(chan struct{})
	go func() {
		defer close(decided)
		s.Node().AwaitStop(ctx)
	}()
	second := another(signals, signalledAt, decided)
	if s.stopWait > 0 && ctx.Err() != nil {
		s.log.Warn("--stop-wait is over, although no majority is known to be available without this "+
			"node: writes may wait until another voter is back", "waited", s.stopWait)
	}
	return second
}

func stoppedImmediately(second os.Signal) error {
	return cli.Errorf("stopped immediately by a second signal (%s); the log on disk is intact", second)
}

// stop ends the node gracefully, and logs why. Another signal ends it at once, and so does a limit,
// because a disk may hang.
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
	if sig := another(signals, signalledAt, earlier(stopped, limit)); sig != nil {
		return stoppedImmediately(sig)
	}
	if err := s.Err(); err != nil { // it had failed as the signal came
		return exitError(s.advice, err)
	}
	s.log.Info("stopped")
	return nil
}

// earlier is closed with done, or after a limit.
func earlier(done <-chan struct{}, limit time.Duration) chan struct{} {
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

// another waits for a second signal, and ignores one that belongs to the first. nil: the node has
// stopped before.
func another(signals <-chan os.Signal, first time.Time, stopped <-chan struct{}) os.Signal {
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
