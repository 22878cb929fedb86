package loopcheck

import (
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/proof/localzone"
)

// clocks are the times at which replicas start. They differ in every field, so a reply that
// contains the time differs between them, however it is rounded.
var clocks = []time.Time{
	time.Date(2001, time.February, 3, 4, 5, 6, 123456789, time.UTC),
	time.Date(2138, time.November, 26, 17, 38, 49, 876543210, time.UTC),
}

// zones are more than a day apart, so any time has different dates in them.
var zones = []*time.Location{
	time.FixedZone("UTC-11:30", -(11*60+30)*60),
	time.FixedZone("UTC+13:45", (13*60+45)*60),
}

const (
	day = 24 * time.Hour
	// minPause and maxPause bound the time that passes between two commands.
	minPause = 10 * time.Second
	maxPause = 400 * day
	// maxPauses limits the sum of all pauses, because the clock of a bubble ends in the year 2262.
	maxPauses = 200 * 365 * day
	// pauseBudget is the real time that all pauses together may take. A pause costs real time because
	// the program's tickers fire during it.
	pauseBudget = 200 * time.Millisecond
	// bubbleTimeout is how long the goroutines that a program leaves behind may take to block.
	bubbleTimeout = 20 * time.Millisecond
)

// pauseTimeout is the real time after which a pause counts as stuck. Tests change it.
var pauseTimeout = 2 * time.Second

var errClockStuck = errors.New("CheckLoop could not let time pass between the commands, " +
	"because a goroutine of the program waits for I/O or for something outside its copy")

// launch calls f on a new goroutine, with the clock and the time zone of a scenario. Call leave
// once f has returned.
func launch(t *testing.T, s scenario, f func()) (leave func()) {
	switch {
	case !s.clock.IsZero():
		return launchInBubble(t, s.clock, f)
	case s.zone != nil:
		local := localzone.Swap(s.zone)
		go f()
		return func() { localzone.Swap(local) }
	}
	go f()
	return func() {}
}

// launchInBubble calls f in a synctest bubble. The loop waits for its entries on channels from
// outside the bubble, so the clock advances only while the loop sleeps.
func launchInBubble(t *testing.T, clock time.Time, f func()) (leave func()) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		// synctest panics if goroutines remain, such as one that notices Close only at its next tick.
		defer func() { _ = recover() }()
		synctest.Test(t, func(*testing.T) {
			time.Sleep(time.Until(clock))
			returned := make(chan struct{})
			go func() { // f may call t.Fatal, which must not end the bubble's main goroutine
				defer close(returned)
				f()
			}()
			<-returned
		})
	}()
	return func() {
		select {
		case <-ended:
		case <-time.After(bubbleTimeout):
		}
		// It is fatal to use a bubble's channel outside it, and databases keep channels in a
		// sync.Pool. Two collections empty every pool.
		runtime.GC()
		runtime.GC()
	}
}

// pause advances the fake clock of the replica's synctest bubble. It stops at a limit, or when it
// has used up its share of pauseBudget in real time.
func (r *replica) pause() {
	if r.err != nil {
		return
	}
	pauses := time.Duration(len(r.checker.log))
	limit := min(maxPause, maxPauses/pauses)
	var isSpent atomic.Bool
	defer time.AfterFunc(pauseBudget/pauses, func() { isSpent.Store(true) }).Stop()
	loop, woken := r.process.log.Loop, make(chan error, 1)
	go func() {
		woken <- loop.Run(func() {
			time.Sleep(minPause)
			for slept := minPause; slept < limit && !isSpent.Load(); slept *= 2 {
				time.Sleep(min(slept, limit-slept))
			}
		})
	}()
	select {
	case <-woken: // if the loop has ended, the next step reports that
	case <-time.After(pauseTimeout):
		r.err = errClockStuck
	}
}
