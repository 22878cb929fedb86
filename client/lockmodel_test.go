package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Several rivals take one lock again and again, and some of their links have an outage. An operator
// may delete or overwrite the key, and the store's clock may jump. The properties are the texts
// passed to require.
func TestLockModel(t *testing.T) {
	runTrials(t, 30, func(m *trial) { newLockTrial(m).run() })
}

const (
	lockName = "migrate"
	// lastAttemptTime is how long an attempt may go on after LockOptions.Wait.
	lastAttemptTime = 2 * time.Second
	// lockRounds is for how many TTLs the rivals begin new calls.
	lockRounds = 8
)

// disturbance is an event that ends a lock without its holder.
type disturbance string

const (
	deletion   disturbance = "deletes the key"
	overwrite  disturbance = "overwrites the key"
	clockJump  disturbance = "moves the clock"
	otherKey   disturbance = "writes a key with a longer name"
	noIncident disturbance = ""
)

// lockPlan is what a seed chooses.
type lockPlan struct {
	Rivals       int
	TTL, Latency time.Duration
	Disturbance  disturbance
	Outages      []outage // of the first rivals
}

func drawLockPlan(r *rand.Rand) lockPlan {
	const s, ms = time.Second, time.Millisecond
	p := lockPlan{
		Rivals: 2 + r.IntN(3), TTL: oneOf(r, 4*s, 4*s, client.DefaultLockTTL),
		Latency:     oneOf(r, ms, 10*ms, 40*ms),
		Disturbance: oneOf(r, noIncident, noIncident, deletion, overwrite, clockJump, otherKey),
	}
	for range r.IntN(p.Rivals + 1) {
		o := outage{
			Fault: oneOf(r, append(commonFaults, refusesWatches)...), From: upTo(r, 3*p.TTL),
			Percent: oneOf(r, 50, 100, 100), IsOneNode: r.IntN(4) == 0,
		}
		o.Until = o.From + p.TTL*oneOf[time.Duration](r, 1, 3, 12, 40)/10
		p.Outages = append(p.Outages, o)
	}
	return p
}

type lockTrial struct {
	*trial
	lockPlan
	ledger lockLedger
	rivals []*rival
}

func newLockTrial(m *trial) *lockTrial {
	t := &lockTrial{trial: m, lockPlan: drawLockPlan(m.random)}
	t.ledger = lockLedger{lockTrial: t, tenures: map[string]*tenure{}}
	m.locked(func() { m.record("%+v", t.lockPlan) })
	for i := range t.Rivals {
		l := &link{trial: m, name: fmt.Sprint("rival ", i+1), latency: t.Latency}
		if i < len(t.Outages) {
			l.outage = t.Outages[i]
		}
		t.rivals = append(t.rivals, newRival(t, l))
	}
	return t
}

func (t *lockTrial) run() {
	defer t.ledger.follow()()
	var all sync.WaitGroup
	for _, r := range t.rivals {
		all.Go(func() {
			for t.elapsed() < lockRounds*t.TTL {
				r.takeTurn()
			}
		})
	}
	for t.Disturbance != noIncident && t.elapsed() < lockRounds*t.TTL {
		time.Sleep(t.draw(2*t.TTL) + 250*time.Microsecond)
		t.disturb()
	}
	all.Wait()
	time.Sleep(6 * t.TTL) // the outages end, and late requests arrive
	t.locked(func() { t.require(t.ledger.current == nil, "the lock is free in the end") })
}

func (t *lockTrial) draw(limit time.Duration) (d time.Duration) {
	t.locked(func() { d = upTo(t.random, limit) })
	return d
}

func (t *lockTrial) disturb() {
	t.locked(func() {
		t.record("an operator %s", t.Disturbance)
		if held := t.ledger.current; held != nil && t.Disturbance != otherKey {
			held.isDisturbed = true
		}
	})
	shortly := client.PutOptions{TTL: t.TTL / 4}
	var err error
	switch t.Disturbance {
	case deletion:
		_, err = t.direct.Txn(t.Context(), client.Txn{
			If:   []client.Fields{{"key": lockName, "exists": true}},
			Then: []client.Fields{{"do": "delete", "key": lockName}},
		}, client.WriteOptions{})
	case overwrite:
		_, err = t.direct.Put(t.Context(), lockName, []byte(client.NewKey()), shortly)
	case otherKey:
		_, err = t.direct.Put(t.Context(), lockName+"-2", []byte("x"), shortly)
	case clockJump:
		t.skip(t.TTL)
	}
	t.check(err)
}

// rival is a client that calls Lock in turns. Its fields are guarded by mu.
type rival struct {
	*lockTrial
	link   *link
	client *client.Client

	isActive     bool          // from a call of Lock until it has failed, or until Unlock has returned
	isWaiting    bool          // in Lock
	waitingSince time.Duration // the start of the last call of Lock
	lock         *client.Lock  // until Unlock is called
}

func newRival(t *lockTrial, l *link) *rival {
	r := &rival{lockTrial: t, link: l, client: l.newClient()}
	l.onSend = func(request *http.Request, _ []byte) {
		isProbe := request.URL.Path == "/v1/status"
		r.require(r.isActive || isProbe || !r.isCalmSince(0), "no request outlives a lock")
	}
	return r
}

// isCalmSince reports whether the rival has been free of outages and their aftermath since a time.
func (r *rival) isCalmSince(since time.Duration) bool {
	return r.link.isCalm(since-2*r.TTL, r.elapsed())
}

// lockCall is what a rival draws for one turn.
type lockCall struct {
	Wait, CancelAfter, Hold time.Duration
}

func (r *rival) drawCall() (c lockCall) {
	const ms, never = time.Millisecond, time.Hour
	r.locked(func() {
		c.Wait = oneOf(r.random, 0, 0, 0, -never, ms, upTo(r.random, r.TTL)+ms, 3*r.TTL)
		c.CancelAfter = oneOf(r.random, never, never, never, never, upTo(r.random, 3*r.Latency),
			upTo(r.random, r.TTL))
		c.CancelAfter += 100 * time.Microsecond // never in the instant of a reply
		c.Hold = oneOf(r.random, 10*ms, 200*ms, r.TTL/3, r.TTL/3, r.TTL*3/2)
		r.record("%s calls Lock: %+v", r.link.name, c)
		r.isActive = true
		r.isWaiting = true
		r.waitingSince = r.elapsed()
	})
	return c
}

func (r *rival) takeTurn() {
	call := r.drawCall()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer time.AfterFunc(call.CancelAfter, cancel).Stop()
	if lock := r.acquire(ctx, call); lock != nil {
		r.hold(ctx, lock, call.Hold)
		r.release(lock)
	}
	r.locked(func() { r.isActive = false })
	time.Sleep(r.draw(r.TTL/2) + 5*r.Latency)
	r.locked(func() { r.require(r.link.open == 0 || !r.isCalmSince(0), "no request stays open") })
}

// acquire calls Lock, and checks its result. It returns nil if Lock fails.
func (r *rival) acquire(ctx context.Context, call lockCall) *client.Lock {
	wait := call.Wait
	var sent, releases, waits int
	r.locked(func() {
		sent = r.link.sent
		releases = r.ledger.releases
	})
	o := client.LockOptions{Wait: wait, OnWait: func() { waits++ }}
	if r.TTL != client.DefaultLockTTL {
		o.TTL = r.TTL
	}
	o.OnError = func(err error) {
		r.locked(func() { r.require(!r.isCalmSince(r.waitingSince), "only an outage is reported") })
	}
	lock, err := r.client.Lock(ctx, lockName, o)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.record("%s: Lock returns %v", r.link.name, err)
	r.ledger.checkWaiter(r)
	r.isWaiting = false
	r.checkWaitTime(call, err)
	r.require(waits <= 1 && (wait >= 0 || waits == 0), "OnWait is called once, when a wait begins")
	releases = r.ledger.releases - releases
	sent = r.link.sent - sent
	seconds := int((r.elapsed() - r.waitingSince).Seconds())
	r.require(sent <= 40+3*releases+20*seconds, "a waiter backs off in an outage")
	if r.isCalmSince(r.waitingSince) {
		hasWaited := r.elapsed()-r.waitingSince > 8*r.Latency
		r.require(waits == 1 || !hasWaited, "OnWait is called for a wait")
		r.require(sent <= 6+3*releases, "a waiter does not poll")
	}
	switch {
	case err == nil:
		r.ledger.enterGrant(r, lock)
	case err == client.ErrLocked:
		r.require(r.ledger.wasHeldSince(r.waitingSince), "ErrLocked means that the lock was held")
	default:
		_, isError := errors.AsType[*client.Error](err)
		r.require(isError, "any other error is an *Error")
		endsInOutage := wait != 0 && !r.isCalmSince(r.waitingSince)
		r.require(ctx.Err() != nil || endsInOutage, "Lock outlasts outages")
	}
	r.require((lock == nil) == (err != nil), "Lock returns a lock or an error")
	return lock
}

func (r *rival) checkWaitTime(call lockCall, err error) {
	now, wait := r.elapsed(), call.Wait
	waitEnd := r.waitingSince + max(wait, 0)
	if cancelledAt := r.waitingSince + call.CancelAfter; now >= cancelledAt {
		r.require(now <= cancelledAt+2*cleanupTime, "a cancelled Lock returns within 4 s")
	} else if err != nil {
		r.require(wait != 0 && now >= waitEnd, "Lock tries for its whole Wait")
	}
	if wait == 0 {
		return
	}
	limit := waitEnd + lastAttemptTime
	if r.isCalmSince(r.waitingSince) {
		limit = waitEnd + 8*r.Latency
	} else if err != nil {
		limit += cleanupTime // to withdraw the last attempt
	}
	r.require(now <= limit, "Wait is kept to within its last attempt")
}

// hold keeps a lock for a time, also after its context has ended.
func (r *rival) hold(parent context.Context, lock *client.Lock, d time.Duration) {
	ended := make(chan struct{})
	ignoreEnd := context.AfterFunc(lock.Context(), func() {
		defer close(ended)
		r.locked(func() { r.ledger.enterContextEnd(r, lock, parent) })
	})
	time.Sleep(d)
	if !ignoreEnd() {
		<-ended
	}
	r.locked(func() {
		r.require(parent.Err() == nil || lock.Context().Err() != nil, "a lock's context ends with ctx")
		r.ledger.checkHolder(r, lock)
		r.lock = nil
	})
}

func (r *rival) release(lock *client.Lock) {
	began := r.elapsed()
	err := lock.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.record("%s: Unlock returns %v", r.link.name, err)
	held := r.ledger.tenures[lock.Value]
	r.require(lock.Context().Err() != nil, "Unlock ends the lock's context")
	r.require(r.elapsed()-began <= r.TTL, "Unlock takes at most the TTL")
	switch {
	case err == nil:
		r.require(held.end == client.EventDelete && held.endedAt >= began, "Unlock deletes the key")
	case err == client.ErrLockLost:
		r.require(held.isDisturbed || held.end == client.EventExpire, "ErrLockLost is true")
	default:
		r.require(!r.isCalmSince(began), "only an outage fails Unlock")
	}
}
