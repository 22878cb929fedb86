package servecmd

import (
	"context"
	"os"
	"time"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// loadStopTimeout is how long stop waits for a node that is still loading its data. It can be much
// shorter than StopTimeout, because no request is in progress then, and the data directory is
// consistent at any moment.
const loadStopTimeout = time.Second

// awaitStop delays the shutdown until the other voters can form a majority without this node, for
// at most --stop-wait. The node keeps serving meanwhile. If a second signal arrives, awaitStop
// returns that signal at once. Otherwise it returns nil.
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

// stop shuts the node down gracefully. why holds log attributes that give the reason. stop gives up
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
	if err := s.Err(); err != nil { // the node has failed, perhaps before the signal arrived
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
