package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// One or two workers take jobs from two stacks. The link of the first has an outage, and that
// worker is stopped during or after it. The properties are the texts passed to require.
func TestWorkModel(t *testing.T) {
	runTrials(t, 50, func(m *trial) { newWorkTrial(m).run() })
}

// ending is how the workers of a trial are stopped.
type ending string

const (
	byDrain        ending = "Drain"
	byDrainTimeout ending = "DrainTimeout"
	byCancel       ending = "cancel"
	byStopTimeout  ending = "StopTimeout"
	byUntilEmpty   ending = "UntilEmpty"
)

const (
	// cleanupTime is how long a stopped Work or Lock tries to give back what it holds.
	cleanupTime = 2 * time.Second
	// recoveryTime is how long after an outage a worker may still wait for a request that it lost.
	recoveryTime = 3 * client.DefaultTimeout
)

var workStacks = []string{"urgent", "bulk"}

// workPlan is what a seed chooses.
type workPlan struct {
	Workers, Slots, JobBytes, MaxDeliveries int
	Lease, JobTime, Latency                 time.Duration
	QuickPercent, UnusualPercent            int
	HasBacklog                              bool // otherwise the stacks are often empty
	Outage                                  outage
	Ending                                  ending
	StopsInReserve                          bool          // earlier than StopAt, if need be
	StopAt, Grace                           time.Duration // Grace is DrainTimeout or StopTimeout
}

func drawWorkPlan(r *rand.Rand) workPlan {
	const s, ms = time.Second, time.Millisecond
	p := workPlan{
		Workers: oneOf(r, 1, 1, 2), Slots: oneOf(r, 1, 4, 8), MaxDeliveries: oneOf(r, -1, -1, 1, 2),
		JobBytes: oneOf(r, 10, 10, 10, 10, 10, 10, 5000, 17_000),
		Lease:    oneOf(r, 10*s, 30*s), Latency: oneOf(r, ms, 20*ms, 100*ms),
		QuickPercent: oneOf(r, 0, 0, 60), UnusualPercent: oneOf(r, 0, 40),
		Ending: oneOf(r, byDrain, byDrainTimeout, byCancel, byStopTimeout, byUntilEmpty),
	}
	p.StopsInReserve = p.Ending != byUntilEmpty && r.IntN(2) == 0
	p.HasBacklog = p.Ending != byUntilEmpty && r.IntN(4) > 0
	p.JobTime = p.Lease * oneOf[time.Duration](r, 15, 15, 35, 35, 110) / 100
	p.Outage = outage{
		Fault:   oneOf(r, append(commonFaults, refusesReserves, "")...),
		Percent: oneOf(r, 50, 100, 100), IsOneNode: r.IntN(5) == 0,
		// Most outages begin around the first results.
		From: oneOf(r, p.JobTime, p.JobTime+5*p.Latency, p.JobTime+5*p.Latency, upTo(r, p.Lease)),
	}
	length := p.Lease * oneOf[time.Duration](r, 3, 6, 8, 30) / 20
	p.Outage.Until = p.Outage.From + length
	p.StopAt = oneOf(r, p.Outage.From+upTo(r, length), p.recoveredAt()+p.Lease/2+upTo(r, p.Lease/2))
	p.StopAt += 500 * time.Microsecond // so that no job starts in the same instant
	if p.Ending == byDrainTimeout || p.Ending == byStopTimeout {
		p.Grace = oneOf(r, p.JobTime/2, 3*p.JobTime)
	}
	if p.Ending == byUntilEmpty {
		p.StopAt = time.Hour
	}
	return p
}

func (p workPlan) recoveredAt() time.Duration { return p.Outage.Until + recoveryTime }

// cancelAt returns when the contexts of the running jobs must end.
func (p workPlan) cancelAt() time.Duration {
	if p.Ending == byDrain {
		return 2 * time.Hour
	}
	return p.StopAt + p.Grace
}

type workTrial struct {
	*trial
	workPlan
	ledger jobLedger
}

func newWorkTrial(m *trial) *workTrial {
	w := &workTrial{trial: m, workPlan: drawWorkPlan(m.random)}
	w.ledger = jobLedger{trial: m, lease: w.Lease, leases: map[uint64]*leaseRecord{}}
	w.ledger.maxDeliveries = w.MaxDeliveries
	m.locked(func() { m.record("%+v", w.workPlan) })
	return w
}

func (w *workTrial) run() {
	jobs := w.Slots + 2
	if w.HasBacklog {
		jobs = 4 * w.Slots * w.Workers
	}
	for i := range jobs {
		w.push(workStacks[i%2])
	}
	var workers sync.WaitGroup
	for i := range w.Workers {
		k := &modelWorker{workTrial: w, workPlan: w.workPlan}
		k.link = &link{trial: w.trial, name: fmt.Sprint("worker ", i+1), latency: w.Latency}
		if i == 0 {
			k.link.outage = w.Outage
		}
		workers.Go(k.run)
	}
	workers.Wait()
}

func (w *workTrial) push(stack string) {
	w.locked(func() { w.ledger.unfinished++ })
	job := [][]byte{bytes.Repeat([]byte("x"), w.JobBytes)}
	if _, err := w.direct.Push(w.Context(), stack, job, client.PushOptions{}); err != nil {
		w.Error(err)
	}
}

// modelWorker is one call of Work. Its counters are guarded by mu.
type modelWorker struct {
	*workTrial
	workPlan // a copy, in which the stop may move
	link     *link
	stop     *time.Timer

	readyCalls       int
	running, busiest int // busiest counts only after the recovery
	lastJobEnd       time.Duration
	lastRetryNotice  time.Duration
	hasAbandoned     bool // a reply with jobs, which was too slow
	isGraceReported  bool
	hasReturned      bool
}

// keepsLeases reports whether no lease of a running job may be lost: an outage is shorter than half
// a lease, or leaves the renewals alone.
func (k *modelWorker) keepsLeases() bool {
	o := k.link.outage
	return o.Fault == "" || o.Fault == refusesReserves || o.Until-o.From < k.Lease/2
}

// mustResolve reports whether the worker must end a lease that the store has granted to it.
func (k *modelWorker) mustResolve(l *leaseRecord) bool {
	if l.mayGoUnseen && !l.hasStarted {
		return false
	}
	o := k.link.outage
	return o.Fault == "" || k.keepsLeases() && k.StopAt > k.recoveredAt() && !k.hasAbandoned
}

func (k *modelWorker) options(stopped context.Context) (context.Context, client.WorkOptions) {
	o := client.WorkOptions{
		Concurrency: k.Slots, Lease: k.Lease, MaxDeliveries: k.MaxDeliveries, OnError: k.onError,
		OnReady: func() { k.locked(func() { k.readyCalls++ }) },
	}
	switch k.Ending {
	case byDrain, byDrainTimeout:
		o.Drain = stopped.Done()
		o.DrainTimeout = k.Grace
		return k.Context(), o
	case byStopTimeout:
		o.StopTimeout = k.Grace
	case byUntilEmpty:
		o.UntilEmpty = true
	}
	return stopped, o
}

func (k *modelWorker) run() {
	k.link.onSend = k.onSend
	k.link.onApply = func(r *http.Request, body, reply []byte, isReplay bool) {
		k.ledger.enter(k, r, body, reply, isReplay)
	}
	stopped, stop := context.WithCancel(k.Context())
	defer stop()
	k.stop = time.AfterFunc(k.StopAt-k.elapsed(), stop)
	defer k.stop.Stop()
	ctx, o := k.options(stopped)
	err := k.link.newClient().Work(ctx, workStacks, k.do, o)
	k.locked(func() {
		k.record("%s: Work returns %v", k.link.name, err)
		k.hasReturned = true
		k.require(err == nil, "Work returns nil")
		k.checkEndTime()
		k.checkEndState()
	})
	time.Sleep(k.Lease) // for requests that must not follow
}

func (k *modelWorker) checkEndTime() {
	now := k.elapsed()
	if k.Ending == byUntilEmpty {
		k.require(k.ledger.isEmpty(), "UntilEmpty waits for every job")
		emptySince := max(k.ledger.lastChange, k.lastJobEnd)
		if k.link.outage.Fault != "" {
			emptySince = max(emptySince, k.recoveredAt())
		}
		k.require(now < emptySince+3*time.Second, "UntilEmpty returns soon after the last job")
		return
	}
	k.require(now >= k.StopAt, "Work runs until it is stopped")
	idleSince := max(k.StopAt, k.lastJobEnd)
	if k.link.isCalm(k.StopAt-recoveryTime, now) {
		k.require(now <= idleSince+12*k.Latency, "Work returns right after its last job")
	}
	k.require(now <= idleSince+2*k.Lease+2*cleanupTime, "a drain waits for two leases at most")
	// It may fence its reserve, fetch the reserved jobs, and return them.
	k.require(now <= k.cancelAt()+3*cleanupTime, "a cancelled worker returns within 6 s")
}

func (k *modelWorker) checkEndState() {
	k.require(k.running == 0, "no job outlives Work")
	k.require(k.readyCalls <= 1, "OnReady is called once")
	if k.HasBacklog && k.StopAt > k.recoveredAt() {
		k.require(k.busiest == k.Slots, "all slots are used again after an outage")
	}
	if k.Grace > 0 && k.lastJobEnd == k.cancelAt() {
		k.require(k.isGraceReported, "the end of the grace is reported")
	}
	o := k.link.outage
	isLong := o.Until-o.From > 4*client.DefaultTimeout && k.StopAt > o.Until && k.HasBacklog
	if isLong && o.Fault == refuses && o.Percent == 100 && !o.IsOneNode {
		k.require(k.lastRetryNotice > 0, "a long outage is reported")
	}
	for _, l := range k.ledger.leases {
		if l.worker == k && l.isAckedByJob && l.result.Error != "" && k.mustResolve(l) {
			k.require(l.isAckReported, "a failure after the job's own ack is reported as such")
		}
		if l.worker != k || l.isResolved {
			continue
		}
		k.require(!k.mustResolve(l), "a short outage leaves no lease to expire")
		k.require(l.result.Do != "ack" || l.isReported, "an ack that is lost is reported")
		k.require(l.result.Do != "ack" || o.Fault != refusesReserves, "an ack needs no reserve")
	}
}

func (k *modelWorker) onSend(r *http.Request, body []byte) {
	k.require(!k.hasReturned, "no request outlives Work")
	now := k.elapsed()
	if k.StopsInReserve && isReserve(r, body) && now > k.StopAt-k.Lease/2 && now < k.StopAt {
		k.StopsInReserve = false
		k.StopAt = now + k.Latency*3/2
		k.stop.Reset(k.StopAt - now)
	}
	k.ledger.checkRenewal(r, body)
	// A renewal for each slot, a reserve, and the results with their fallback may be open.
	if k.UnusualPercent == 0 && k.link.isCalm(now-recoveryTime, now) {
		k.require(k.link.open <= k.Slots+3, "few requests are open")
	}
	// An idle worker asks about once a second, and each lease takes a few requests.
	limit := 30 + 10*len(k.ledger.leases) + 4*int(now.Seconds())
	if k.link.isCalm(0, now) {
		k.require(k.link.sent <= limit, "a worker does not spin")
	}
}

func (k *modelWorker) onError(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	text, _, _ := strings.Cut(err.Error(), "\n")
	k.record("%s: OnError: %s", k.link.name, text)
	k.require(!k.hasReturned, "no report outlives Work")
	failure, isFailure := errors.AsType[*client.JobError](err)
	switch l := k.ledger.leaseIn(text); {
	case isFailure:
		k.ledger.enterFailure(failure)
	case l != nil:
		l.isReported = true
		l.isAckReported = strings.Contains(text, "is not retried")
		hasFailed := l.isAckedByJob && l.result.Do != "ack"
		k.require(!k.mustResolve(l) || l.isEndedByOthers || hasFailed, "a report has a reason")
	case strings.Contains(text, "keeps retrying"):
		k.require(!k.link.isCalm(0, k.elapsed()), "only an outage is reported as one")
		isFirst := k.lastRetryNotice == 0
		k.require(isFirst || k.elapsed() >= k.lastRetryNotice+10*time.Second, "notices are 10 s apart")
		k.lastRetryNotice = k.elapsed()
	case strings.Contains(text, "timeout of"):
		k.require(k.elapsed() == k.cancelAt(), "the end of the grace is reported when it comes")
		k.isGraceReported = true
	case strings.Contains(text, "did not arrive in time"):
		k.require(k.link.outage.Fault == delaysBodies, "only a slow reply is abandoned")
		k.hasAbandoned = true
	default:
		k.require(false, "each report is of a known kind")
	}
}
