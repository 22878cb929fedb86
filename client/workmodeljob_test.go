package client_test

import (
	"context"
	"errors"
	"time"

	"github.com/drystone-store/drystone/client"
)

// behaviour is what the function of TestWorkModel does with one delivery.
type behaviour string

const (
	succeeds     behaviour = "succeeds"
	fails        behaviour = "fails"
	panics       behaviour = "panics"
	givesUp      behaviour = "gives up"
	retriesLater behaviour = "retries later"
	returnsJob   behaviour = "returns its job"
	snoozes      behaviour = "snoozes"
	acksItself   behaviour = "acks itself"
	acksAndFails behaviour = "acks itself, and fails"
	isTakenAway  behaviour = "is given up by an operator"
	addsJob      behaviour = "adds a job"
)

var unusualBehaviours = []behaviour{
	fails, panics, givesUp, retriesLater, returnsJob, snoozes, acksItself, acksAndFails, isTakenAway,
	addsJob,
}

const (
	quickJobTime = 100 * time.Microsecond
	retryDelay   = 3 * time.Second
)

var errJobFailed = errors.New("the job has failed")

// do is the worker's function.
func (k *modelWorker) do(ctx context.Context, j *client.Job) error {
	l, b, takes := k.beginJob(j)
	if k.HasBacklog {
		k.push(j.Stack)
	}
	switch b {
	case acksItself, acksAndFails:
		k.endLease(j, l, client.Fields{"do": "ack"})
	case isTakenAway:
		k.endLease(j, l, client.Fields{"do": "nack", "dead": true})
	}
	err := sleepOrEnd(ctx, takes)
	if b == addsJob && err == nil && !k.HasBacklog {
		k.push(workStacks[0]) // which UntilEmpty may just have found empty
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.checkJobEnd(ctx, l, b)
	l.ctx = ctx
	if k.elapsed() > k.recoveredAt() {
		k.busiest = max(k.busiest, k.running)
	}
	k.running--
	k.lastJobEnd = k.elapsed()
	k.record("%s: lease %d ends its run: %v", k.link.name, j.Lease, context.Cause(ctx))
	return k.conclude(l, b, err)
}

// beginJob checks the start of a run, and draws its behaviour and its duration.
func (k *modelWorker) beginJob(j *client.Job) (*leaseRecord, behaviour, time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.elapsed()
	l := k.ledger.leases[j.Lease]
	k.require(l.worker == k && !l.hasStarted && !l.isResolved, "a lease runs once, at its worker")
	k.require(l.item == leasedItem{j.Stack, j.Lease, j.ID, j.Deliveries}, "a job is the leased item")
	k.require(len(j.Value) == k.JobBytes, "a job has its value")
	k.require(k.readyCalls == 1, "OnReady comes before the first job")
	k.require(now < k.StopAt, "no job starts after the stop")
	k.require(now+k.Lease/2 <= l.endsAt, "a job starts with half of its lease")
	k.require(j.Expiry().Sub(k.began) <= l.endsAt, "Expiry is not after the end of the lease")
	l.hasStarted = true
	l.startedAt = now
	k.running++
	k.require(k.running <= k.Slots, "no more jobs run than there are slots")
	k.checkOpenLeases(l)

	b := succeeds
	if k.random.IntN(100) < k.UnusualPercent {
		b = oneOf(k.random, unusualBehaviours...)
	}
	takes := k.JobTime * oneOf[time.Duration](k.random, 1, 1, 2)
	switch {
	case now > k.Outage.Until && k.HasBacklog:
		takes = k.Lease / 2 // so that all slots run at the same time
	case k.random.IntN(100) < k.QuickPercent:
		takes = quickJobTime
	}
	l.isQuick = takes == quickJobTime
	k.record("%s: lease %d of job %d runs for %v, and %s", k.link.name, j.Lease, j.ID, takes, b)
	return l, b, takes
}

// checkOpenLeases compares a lease whose job starts with the others.
func (k *modelWorker) checkOpenLeases(l *leaseRecord) {
	slow, quick := 0, 0 // the worker's jobs that a crash would repeat
	for _, other := range k.ledger.leases {
		if !other.hasStarted || other.isResolved {
			continue
		}
		isRunning := other.result.Do == ""
		isSameJob := other != l && other.item.Job == l.item.Job
		k.require(!isSameJob || !isRunning, "a job never runs twice at once")
		switch {
		case other.worker != k || other.endsAt < k.elapsed():
		case other.isQuick && !isRunning:
			quick++
		default:
			slow++
		}
	}
	k.require(slow <= k.Slots, "a crash repeats at most one job of each slot")
	k.require(slow+quick <= 2*k.Slots, "a crash repeats at most two quick jobs of each slot")
}

// endLease ends the lease of a running job from outside the worker.
func (k *modelWorker) endLease(j *client.Job, l *leaseRecord, step client.Fields) {
	step["stack"] = j.Stack
	step["lease"] = j.Lease
	k.transact(step)
	k.locked(func() {
		l.isAckedByJob = step["do"] == "ack"
		l.isEndedByOthers = step["do"] == "nack"
		k.ledger.resolve(l, true)
	})
}

func (k *modelWorker) checkJobEnd(ctx context.Context, l *leaseRecord, b behaviour) {
	now := k.elapsed()
	isLost := errors.Is(context.Cause(ctx), client.ErrLeaseLost)
	k.require(now <= k.cancelAt(), "the stop ends a job's context")
	k.require(ctx.Err() == nil || isLost || now == k.cancelAt(), "a job gets all of its grace")
	k.require(!isLost || !k.keepsLeases() || b == isTakenAway, "a job outlasts a short outage")
	k.require(l.isResolved || now+k.Lease/4 <= l.endsAt, "a job has a quarter of its lease to stop")
	if b == isTakenAway && k.link.isCalm(l.startedAt, now) {
		k.require(now <= l.startedAt+k.Lease/4+3*k.Latency, "a renewal notices that a lease has ended")
	}
}

// conclude returns the function's result, and enters the step that the worker must send for it.
func (k *modelWorker) conclude(l *leaseRecord, b behaviour, interruption error) error {
	failed := resultStep{Do: "nack", Error: errJobFailed.Error()}
	returned := resultStep{Do: "nack", Count: false}
	var err error
	switch {
	case interruption != nil && k.elapsed() == k.cancelAt():
		l.result = returned
		return interruption
	case interruption != nil:
		l.result = resultStep{Do: "nack", Error: client.ErrLeaseLost.Error()}
		return interruption
	case b == fails, b == acksAndFails:
		l.result, err = failed, errJobFailed
	case b == panics:
		l.result = failed
		panic(errJobFailed)
	case b == givesUp:
		failed.Dead = true
		l.result, err = failed, client.GiveUp(errJobFailed)
	case b == retriesLater:
		failed.DelayMs = retryDelay.Milliseconds()
		l.result, err = failed, client.RetryAfter(retryDelay, errJobFailed)
	case b == returnsJob:
		l.result, err = returned, client.ErrReturnJob
	case b == snoozes:
		returned.DelayMs = retryDelay.Milliseconds()
		l.result, err = returned, client.RetryAfter(retryDelay, client.ErrReturnJob)
	default:
		l.result = resultStep{Do: "ack"}
	}
	return err
}
