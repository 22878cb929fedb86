package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func (m *trial) lock(c *client.Client, name string) *client.Lock {
	m.Helper()
	l, err := c.Lock(m.Context(), name, client.LockOptions{})
	m.check(err)
	return l
}

// timeToNotice deletes the key of a lock, and returns how long its context lives on.
func (m *trial) timeToNotice(l *client.Lock, name string) time.Duration {
	m.Helper()
	m.transact(client.Fields{"do": "delete", "key": name})
	deleted := time.Now()
	sleepOrEnd(l.Context(), time.Minute)
	if cause := context.Cause(l.Context()); !errors.Is(cause, client.ErrLockLost) {
		m.Errorf("the context of %s has the cause %v", name, cause)
	}
	return time.Since(deleted)
}

func (l *link) counts() (sent, open int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent, l.open
}

// clientGoroutines returns the stack traces of the caller's bubble that are in package client.
func clientGoroutines() (traces []string) {
	all := make([]byte, 16<<20)
	all = all[:runtime.Stack(all, true)]
	bubble := regexp.MustCompile(`synctest bubble \d+\b`).Find(all) // the caller's trace is the first
	isInBubble := regexp.MustCompile(string(bubble) + `\b`)
	for trace := range strings.SplitSeq(string(all), "\n\n") {
		if isInBubble.MatchString(trace) && strings.Contains(trace, "drystone/client.") {
			traces = append(traces, trace)
		}
	}
	return traces
}

func TestLocksLeakNothing(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		l := &link{trial: m, latency: time.Millisecond}
		c := l.newClient()
		for i := range 300 {
			held := m.lock(c, lockName)
			switch i % 10 {
			case 0: // unlocked before its key is watched
			case 1:
				_, err := c.Lock(m.Context(), lockName, client.LockOptions{Wait: 2 * time.Second})
				if err != client.ErrLocked {
					m.Fatalf("a second Lock returned %v", err)
				}
			default:
				time.Sleep(100 * time.Millisecond)
			}
			m.check(held.Unlock())
		}
		last := m.lock(c, lockName)
		time.Sleep(time.Second)
		if took := m.timeToNotice(last, lockName); took > 10*time.Millisecond {
			m.Errorf("the last lock noticed its loss after %v, so its key was not watched", took)
		}
		if err := last.Unlock(); err != client.ErrLockLost {
			m.Errorf("Unlock of a lost lock returned %v", err)
		}
		time.Sleep(10 * time.Millisecond)
		if left := clientGoroutines(); len(left) > 0 {
			m.Errorf("%d goroutines are left, such as %s", len(left), left[0])
		}
		sentBefore, open := l.counts()
		time.Sleep(client.DefaultLockTTL)
		if sent, _ := l.counts(); open > 0 || sent > sentBefore {
			m.Errorf("%d requests were still open, and %d followed", open, sent-sentBefore)
		}
	})
}

func TestLocksBeyondTheWatchLimit(t *testing.T) {
	const watches = 128
	withTrial(t, 0, func(m *trial) {
		l := &link{trial: m, latency: time.Millisecond}
		c := l.newClient()
		var locks []*client.Lock
		for i := range watches + 3 {
			locks = append(locks, m.lock(c, fmt.Sprint(i)))
			defer locks[i].Unlock()
		}
		time.Sleep(time.Second)
		if _, open := l.counts(); open != watches {
			m.Errorf("%d requests are open", open)
		}
		m.check(locks[watches+2].Unlock())
		const renewal = client.DefaultLockTTL / 4
		if took := m.timeToNotice(locks[watches+1], fmt.Sprint(watches+1)); took > renewal {
			m.Errorf("a lock without a watch noticed its loss after %v", took)
		}
		m.check(locks[0].Unlock())
		time.Sleep(10 * time.Millisecond)
		if took := m.timeToNotice(locks[watches], fmt.Sprint(watches)); took > 10*time.Millisecond {
			m.Errorf("a lock noticed its loss after %v, although a watch was free", took)
		}
	})
}

func TestLockWatchesLeaveConnectionsForRenewals(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		transport := m.newHTTP().Transport.(*http.Transport)
		transport.MaxConnsPerHost = 4
		c := m.clientOver(transport, rigAddress)
		var locks []*client.Lock
		for i := range 6 {
			locks = append(locks, m.lock(c, fmt.Sprint(i)))
		}
		time.Sleep(2 * client.DefaultLockTTL)
		for _, l := range locks {
			if err := errors.Join(context.Cause(l.Context()), l.Unlock()); err != nil {
				m.Error(err)
			}
		}
	})
}

func TestLockHandoverWakesOneWaiter(t *testing.T) {
	const waiters = 20
	withTrial(t, 0, func(m *trial) {
		l := &link{trial: m, latency: time.Millisecond}
		first := m.lock(m.direct, lockName)
		var all sync.WaitGroup
		for range waiters {
			c := l.newClient()
			all.Go(func() {
				held, err := c.Lock(m.Context(), lockName, client.LockOptions{})
				if err == nil {
					time.Sleep(10 * time.Millisecond)
					err = held.Unlock()
				}
				if err != nil {
					m.Error(err)
				}
			})
		}
		time.Sleep(time.Second)
		before, _ := l.counts()
		m.check(first.Unlock())
		all.Wait()
		if sent, _ := l.counts(); sent-before > 3*waiters {
			m.Errorf("%d handovers took %d requests", waiters, sent-before)
		}
	})
}

// The reply to the put is late, and the key has another holder by then.
func TestLockConfirmsALateGrant(t *testing.T) {
	const ttl = time.Second
	withTrial(t, 0, func(m *trial) {
		l := &link{trial: m, latency: time.Millisecond}
		l.outage = outage{Fault: delaysReplies, From: 3 * l.latency, Until: 3 * ttl / 2, Percent: 100}
		time.AfterFunc(ttl+ttl/4, func() {
			_, err := m.direct.Put(m.Context(), lockName, []byte("ben"), client.PutOptions{})
			if err != nil {
				m.Error(err)
			}
		})
		o := client.LockOptions{TTL: ttl, Wait: 2 * ttl}
		held, err := l.newClient().Lock(m.Context(), lockName, o)
		if err == nil {
			held.Unlock()
		}
		if err != client.ErrLocked {
			m.Errorf("got %v for a lock that has another holder", err)
		}
	})
}

// The reply to the put is late, and the renewal that must confirm it meets an outage.
func TestLockReportsAnOutageAfterItsGrant(t *testing.T) {
	const ttl = time.Second
	withTrial(t, 0, func(m *trial) {
		c := m.clientOver(transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.Method == http.MethodPut {
				defer time.Sleep(ttl / 3)
			}
			if r.URL.Path == "/v1/txn" && m.elapsed() < 2*ttl {
				return problem(http.StatusServiceUnavailable, "no_leader"), nil
			}
			return m.transport.RoundTrip(r)
		}), rigAddress)
		reports := 0
		o := client.LockOptions{TTL: ttl, OnError: func(error) { reports++ }}
		held, err := c.Lock(m.Context(), lockName, o)
		m.check(err)
		if reports == 0 || m.elapsed() < 2*ttl {
			m.Errorf("Lock returned after %v and %d reports", m.elapsed(), reports)
		}
		m.check(held.Unlock())
	})
}

// The node that has refused the lock then hangs, or refuses watches. The other node is healthy.
func TestLockWaiterLeavesItsNode(t *testing.T) {
	for _, f := range []fault{dropsRequests, refusesWatches} {
		t.Run(string(f), func(t *testing.T) {
			withTrial(t, 0, func(m *trial) {
				l := &link{trial: m, latency: time.Millisecond}
				l.outage = outage{Fault: f, From: 4 * l.latency, Until: time.Minute, Percent: 100}
				l.outage.IsOneNode = true
				first := m.lock(m.direct, lockName)
				unlockAt := client.DefaultLockTTL * 13 / 16 // just after three missed heartbeats
				time.AfterFunc(unlockAt, func() { first.Unlock() })
				held := m.lock(l.newClient(), lockName)
				if late := m.elapsed() - unlockAt; late > 20*time.Millisecond {
					m.Errorf("the waiter got the free lock after %v", late)
				}
				m.check(held.Unlock())
			})
		})
	}
}

func TestLockChecksItsTTL(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		for ttl, isValid := range map[time.Duration]bool{
			-1: false, client.MinTTL - 1: false, client.MinTTL: true,
		} {
			l, err := m.direct.Lock(m.Context(), lockName, client.LockOptions{TTL: ttl})
			if err == nil {
				m.check(l.Unlock())
			}
			if isValid != (err == nil) || !isValid && !errors.Is(err, client.ErrNotApplied) {
				m.Errorf("a TTL of %v: %v", ttl, err)
			}
		}
	})
}
