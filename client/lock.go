package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// DefaultLockTTL is the TTL of a lock if LockOptions.TTL is zero.
const DefaultLockTTL = 15 * time.Second

// Errors of locks, to test for with errors.Is.
var (
	// ErrLocked means that another holder had the lock until LockOptions.Wait was over.
	ErrLocked = errors.New("the lock is held by another process")
	// ErrLockLost means that the lock has ended, or that it could not be renewed and is about to.
	ErrLockLost = errors.New("the lock was lost")
)

// LockOptions are the options of Lock.
type LockOptions struct {
	// TTL is how long the lock outlives a holder that has crashed. It must be at least MinTTL; zero
	// means DefaultLockTTL. A live holder keeps the lock through an outage of half the TTL.
	TTL time.Duration
	// Wait limits the wait for the lock. Zero means no limit, and a negative value does not wait. In
	// an outage, Lock may return later: the last attempt may take 2 s more, and withdrawing that
	// attempt may take another 2 s.
	Wait time.Duration
	// OnError receives the transient errors after which the wait continues. The default logs at most
	// one error every ten seconds: see Options.Logger.
	OnError func(error)
	// OnWait, if not nil, is called once if the lock has another holder and the wait begins.
	OnWait func()
	// Label describes the holder to others, for example by its address: see Client.Holder and
	// Client.WatchHolder. It is stored in the lock's key, so it ends with the lock. It has at most
	// MaxLabelBytes of printable UTF-8, without double quotes or backslashes, and need not be unique.
	Label string
}

// Lock is a held lock, which is renewed until Unlock. It is safe for concurrent use.
type Lock struct {
	// Token is the fencing token, which rises from holder to holder. It is the number of the
	// revision that created the key.
	Token uint64
	// Value is the key's value, unique to this holder. In a transaction's condition, compare this
	// value and not the key's revision, which changes with each renewal.
	Value string

	client   *Client
	name     string
	endpoint string // the node that granted or refused the lock
	keeper   keeper
	ctx      context.Context
	stop     func()
}

// Lock waits until it can create the key name, and holds it as a lock. The caller must call Unlock,
// even if ctx ends. A waiter does not poll, keeps waiting through outages, and switches away from a
// hung node within about the TTL. Waiters are served in no particular order, and the lock is not
// reentrant.
//
// Lock returns ErrLocked when o.Wait is over. It returns an *Error if the cluster was unavailable
// until then, if ctx ends, or if a retry cannot help, as with ErrForbidden.
func (c *Client) Lock(ctx context.Context, name string, o LockOptions) (*Lock, error) {
	if o.TTL = cmp.Or(o.TTL, DefaultLockTTL); o.TTL < MinTTL {
		return nil, invalidOptions(fmt.Sprintf("TTL must be at least %v.", MinTTL))
	}
	if !isLabel(o.Label) {
		return nil, invalidOptions(fmt.Sprintf("The lock's label must be at most %d bytes of "+
			"printable UTF-8, without double quotes or backslashes.", MaxLabelBytes))
	}
	if o.OnError == nil {
		o.OnError = c.retryLogger(ctx, "lock", "the wait for the lock", name)
	}
	waiting, trying := ctx, ctx
	if o.Wait != 0 {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, o.Wait)
		defer cancel()
		// An attempt may outlast the wait, so that even a very short Wait acquires a lock that is free.
		end, _ := waiting.Deadline()
		if o.Wait < 0 {
			end = time.Now()
		}
		trying, cancel = context.WithDeadline(ctx, end.Add(min(c.timeout, lastTryTimeout)))
		defer cancel()
	}
	key := lockWatch{client: c, name: name, ttl: o.TTL}
	for {
		l, err := c.tryLock(trying, name, &o)
		if err == nil {
			renewed, stopRenewing := l.keeper.keep(ctx)
			held, stopWatching := key.guard(renewed, l)
			l.ctx, l.stop = held, sync.OnceFunc(func() { stopRenewing(); stopWatching() })
			return l, nil
		}
		if !errors.Is(err, ErrRevisionMismatch) && !errors.Is(err, ErrLockLost) {
			return nil, err
		}
		if refusal, ok := errors.AsType[*Error](err); ok {
			l.endpoint = refusal.Endpoint
		}
		if o.OnWait != nil && waiting.Err() == nil {
			o.OnWait()
			o.OnWait = nil
		}
		err = key.awaitTurn(waiting, l.endpoint, o.OnError)
		if waiting.Err() != nil && ctx.Err() == nil {
			return nil, ErrLocked
		}
		if err != nil {
			return nil, err
		}
	}
}

// lastTryTimeout is how long an attempt to create the key may go on after LockOptions.Wait.
const lastTryTimeout = 2 * time.Second

// tryLock creates the key, or returns ErrRevisionMismatch.
func (c *Client) tryLock(ctx context.Context, name string, o *LockOptions) (*Lock, error) {
	host, _ := os.Hostname() // only for a person who looks for the holder
	l := &Lock{client: c, name: name, Value: newLockValue(host, o.Label)}
	renewal := Fields{"do": "put", "key": name, "value": l.Value, "ttl": o.TTL}
	l.keeper = keeper{
		ttl: o.TTL, lost: ErrLockLost, sent: continuousNow(),
		renew: func(ctx context.Context, w WriteOptions) error { return l.ifHeld(ctx, renewal, w) },
	}
	unresolved := "" // the request ID of a put that may still be applied
	err := retryWithin(ctx, o.TTL, o.OnError, func(ctx context.Context, w WriteOptions) error {
		r, err := c.Put(ctx, name, []byte(l.Value), PutOptions{w, Condition{Missing: true}, o.TTL})
		l.endpoint = r.Endpoint
		l.Token, _ = strconv.ParseUint(strings.TrimPrefix(r.Revision, "r"), 10, 64)
		unresolved = ""
		if e, ok := errors.AsType[*Error](err); ok && e.Outcome == OutcomeUnknown {
			unresolved = e.RequestID
		}
		return err
	})
	wasCreated := err == nil
	if wasCreated {
		err = l.keeper.confirm(ctx, o.OnError)
	}
	if unresolved != "" || wasCreated && isTransient(err) {
		l.withdraw(ctx, unresolved)
	}
	return l, err
}

// withdraw releases a lock that may have been acquired, but will not be returned to the caller. If
// the cluster does not answer, the key expires.
//
// unresolved is empty, or the request ID of a put whose outcome is unknown. That put could arrive
// after the release, so withdraw fences it, and then releases the lock unless the fence has stopped
// the put. It also sends a release concurrently with the fence, because a slow link leaves no time
// for two requests in a row.
func (l *Lock) withdraw(ctx context.Context, unresolved string) {
	var firstRelease sync.WaitGroup
	defer firstRelease.Wait()
	ctx, cancel := context.WithTimeout(withFreeHedge(context.WithoutCancel(ctx)), cleanupTimeout)
	defer cancel()
	if unresolved != "" {
		firstRelease.Go(func() { _ = l.release(ctx) })
		fate, err := l.client.Fence(ctx, unresolved)
		if err == nil && fate.Outcome == OutcomeFenced {
			return
		}
	}
	_ = l.release(ctx)
}

// ifHeld executes a step if the key still has this holder's value, or returns ErrLockLost.
func (l *Lock) ifHeld(ctx context.Context, step Fields, o WriteOptions) error {
	t := Txn{If: []Fields{{"key": l.name, "value": l.Value}}, Then: []Fields{step}}
	r, err := l.client.Txn(ctx, t, o)
	if err == nil && !r.Succeeded {
		return ErrLockLost
	}
	return err
}

func (l *Lock) release(ctx context.Context) error {
	return l.ifHeld(ctx, Fields{"do": "delete", "key": l.name}, WriteOptions{})
}

// Context returns the context for the work under the lock. It ends at once if the key is deleted or
// overwritten, and a quarter of the TTL before Expiry if renewals fail. Its context.Cause is then
// ErrLockLost. It also ends with Unlock, and with the context that was passed to Client.Lock. A
// paused process can miss the end of this context, so use Token to fence its writes.
//
// After the cluster is restored, the context ends once all endpoints answer as the new cluster, or
// when renewals fail.
//
// A client watches up to 128 held locks at a time. The others notice a loss at their next renewal.
func (l *Lock) Context() context.Context { return l.ctx }

// Expiry returns the earliest time at which the lock can expire, on the local monotonic clock: one
// TTL after the last confirmed renewal was sent. On Linux and macOS, a suspension of the machine
// makes it earlier.
func (l *Lock) Expiry() time.Time { return l.keeper.expiry() }

// Unlock ends the lock's context and its renewals, and deletes the key. It takes at most the TTL or
// Options.Timeout. It returns ErrLockLost if the key no longer has this holder's value. After any
// other error, the lock expires by itself.
func (l *Lock) Unlock() error {
	l.stop()
	timeout := min(l.keeper.ttl, max(time.Until(l.Expiry()), cleanupTimeout))
	ctx, cancel := context.WithTimeout(context.WithoutCancel(l.ctx), timeout)
	defer cancel()
	return l.release(ctx)
}
