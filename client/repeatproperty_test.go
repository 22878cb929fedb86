package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// Three hosts with different clocks meet every event in a random order. No time gets two jobs, no
// run comes early, and none is missed while the host with the true clock is up and the store takes
// pushes. A seed fixes the clocks and the events, but not the order of goroutines.
func TestRepeatProperties(t *testing.T) {
	t.Parallel()
	runRepeatSeeds(t, 0, slow.Rounds[uint64](1, 2))
}

func TestRepeatPropertiesOnManySeeds(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	runRepeatSeeds(t, 2, 40)
}

func runRepeatSeeds(t *testing.T, from, to uint64) {
	for seed := from; seed < to; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			withRepeatRig(t, func(r *repeatRig) { newRepeatTrial(r, seed).run() })
		})
	}
}

const (
	maxHostSkew = 30 * time.Minute
	// runMargin covers the store's tick, and a host's backoff after a fault.
	runMargin = 5 * time.Second
)

// repeatTrial is one seed of the property test.
type repeatTrial struct {
	*repeatRig
	random    *rand.Rand
	period    time.Duration
	skews     [3]time.Duration // the first is 0
	stops     [3]func()
	required  map[time.Time]bool // the times that must have run in the end
	cancelled string             // the name of the run that got Cancel

	mu        sync.Mutex
	behaviour func(*client.Job) error // of the runs; nil means that they succeed at once
	jobs      map[time.Time]uint64    // since the store last forgot the names
	succeeded map[time.Time]bool
	early     string // the name of the run that got Run now
}

func newRepeatTrial(r *repeatRig, seed uint64) *repeatTrial {
	p := &repeatTrial{
		repeatRig: r, random: rand.New(rand.NewPCG(seed, 0)), period: time.Minute,
		required: map[time.Time]bool{}, jobs: map[time.Time]uint64{}, succeeded: map[time.Time]bool{},
	}
	switch seed % 4 {
	case 0:
		p.skews = [3]time.Duration{0, -maxHostSkew, maxHostSkew}
	case 1: // no other host makes up for a push that the first one misses
		p.skews = [3]time.Duration{0, -5 * time.Millisecond, -p.upTo(time.Second)}
	default:
		p.skews[1] = p.upTo(2*maxHostSkew) - maxHostSkew
		p.skews[2] = p.upTo(2*maxHostSkew) - maxHostSkew
	}
	return p
}

func (p *repeatTrial) upTo(d time.Duration) time.Duration {
	return time.Duration(p.random.Int64N(int64(d)))
}

func (p *repeatTrial) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *repeatTrial) do(_ context.Context, due time.Time, job *client.Job) error {
	p.mu.Lock()
	if other, exists := p.jobs[due]; exists && other != job.ID {
		p.Errorf("%v was enqueued twice, as the jobs %d and %d", due, other, job.ID)
	}
	if due.Sub(p.now()) > runMargin && job.Unique != p.early {
		p.Errorf("%v ran early, at %v", due, p.now())
	}
	p.jobs[due] = job.ID
	behaviour := p.behaviour
	p.mu.Unlock()
	if behaviour != nil {
		if err := behaviour(job); err != nil {
			return err
		}
	}
	p.locked(func() { p.succeeded[due] = true })
	return nil
}

func (p *repeatTrial) start(hosts ...int) {
	for _, i := range hosts {
		p.stops[i] = p.startHost(p.skews[i], client.Every(p.period), p.do,
			client.WorkOptions{MaxDeliveries: 3})
	}
}

func (p *repeatTrial) stop(hosts ...int) {
	for _, i := range hosts {
		p.stops[i]()
	}
}

// pass lets time pass in which no run may be missed.
func (p *repeatTrial) pass(d time.Duration) {
	from := p.now().Add(runMargin).Unix()
	time.Sleep(d)
	for second := from; second < p.now().Add(-runMargin).Unix(); second++ {
		if second%int64(p.period.Seconds()) == 0 {
			p.required[time.Unix(second, 0).UTC()] = true
		}
	}
}

// passWith lets some periods pass in which the runs have a behaviour.
func (p *repeatTrial) passWith(periods time.Duration, behaviour func(*client.Job) error) {
	p.locked(func() { p.behaviour = behaviour })
	p.pass(periods * p.period)
	p.locked(func() { p.behaviour = nil })
}

func (p *repeatTrial) run() {
	events := []struct {
		name   string
		happen func()
	}{
		{"failures", p.failRuns}, {"dead letters", p.requeueAfterWeeks}, {"slow runs", p.slowRuns},
		{"Run now", p.runEarly}, {"Cancel", p.cancelNext}, {"deleted stack", p.loseStack},
		{"restore", p.restoreBackup}, {"full quota", p.meetQuota}, {"outage", p.interruptStore},
		{"new schedule", p.changeSchedule}, {"one host alone", p.leaveOneHost},
		{"the slowest clock catches up", func() { p.pass(-min(0, p.skews[1], p.skews[2])) }},
	}
	p.Logf("the clocks are off by %v", p.skews)
	p.start(0, 1, 2)
	p.pass(2 * p.period)
	for _, i := range p.random.Perm(len(events)) {
		p.Logf("%v: %s", p.now(), events[i].name)
		events[i].happen()
		p.pass(2*p.period + p.upTo(p.period))
	}
	p.stop(0, 1, 2)
	for due := range p.required {
		if !p.succeeded[due] && due.Format(time.RFC3339) != p.cancelled {
			p.Errorf("%v was missed", due)
		}
	}
	p.Logf("%d times were required, and %d ran", len(p.required), len(p.succeeded))
}

func (p *repeatTrial) failRuns() {
	p.passWith(2, func(job *client.Job) error {
		if job.Deliveries < 3 {
			return errors.New("a transient failure")
		}
		return nil
	})
}

// requeueAfterWeeks requeues dead runs when their names, and those of their successors, have
// expired. The hosts are down during those weeks, and must not make them up.
func (p *repeatTrial) requeueAfterWeeks() {
	p.passWith(2, func(*client.Job) error { return errors.New("a lasting failure") })
	p.pass(2 * p.period)
	p.stop(0, 1, 2)
	from := p.now().Add(maxHostSkew + 5*p.period)
	p.skip(21 * 24 * time.Hour)
	to := p.now().Add(-maxHostSkew)
	p.start(0, 1, 2)
	requeued, err := p.admin.RequeueAll(p.Context(), runStack, client.RequeueOptions{})
	if err != nil || requeued.Moved == 0 {
		p.Fatalf("%d dead letters were requeued: %v", requeued.Moved, err)
	}
	p.pass(p.period)
	p.locked(func() {
		for due := range p.jobs {
			if due.After(from) && due.Before(to) {
				p.Errorf("%v was made up after an outage", due)
			}
		}
	})
}

// slowRuns keeps all hosts busy, so that runs queue up.
func (p *repeatTrial) slowRuns() {
	end := time.Now().Add(6 * p.period)
	p.passWith(6, func(*client.Job) error {
		time.Sleep(time.Until(end))
		return nil
	})
}

func (p *repeatTrial) nextRun() client.DelayedItem {
	runs := p.delayed()
	if len(runs) == 0 {
		p.Fatal("no run is enqueued")
	}
	return runs[0]
}

func (p *repeatTrial) runEarly() {
	run := p.nextRun()
	p.locked(func() { p.early = run.Unique })
	p.runNow(run)
}

func (p *repeatTrial) cancelNext() {
	run := p.nextRun()
	p.cancelled = run.Unique
	p.cancelRun(run)
}

func (p *repeatTrial) loseStack() {
	p.deleteStack()
	p.locked(func() { clear(p.jobs) })
}

func (p *repeatTrial) restoreBackup() {
	backup := p.backUp()
	p.pass(p.upTo(3 * p.period))
	p.stop(0, 1, 2) // a client belongs to one cluster: see TestRepeatAfterRestore
	p.restore(backup)
	clear(p.jobs)
	p.start(0, 1, 2)
}

func (p *repeatTrial) meetQuota() {
	free := p.fillQuota()
	time.Sleep(p.period + p.upTo(2*p.period))
	free()
}

func (p *repeatTrial) interruptStore() {
	p.stopNode()
	time.Sleep(p.upTo(4 * p.period))
	p.startNode()
}

// changeSchedule is a rolling deploy. The two schedules share some of their times.
func (p *repeatTrial) changeSchedule() {
	p.period = 40 * time.Second
	for i := range p.stops {
		p.stop(i)
		p.start(i)
		p.pass(p.upTo(p.period))
	}
}

func (p *repeatTrial) leaveOneHost() {
	p.stop(1, 2)
	p.pass(2 * p.period)
	p.start(1, 2)
}
