// Command lock is a lock service whose locks expire. Each holder gets a fencing token. Later tokens
// are higher, so the protected resource can reject a holder whose lock has expired.
package main

import (
	"time"

	"github.com/drystone-store/drystone"
)

// Locks is the state: the locks that are held, by name, and their deadlines.
type Locks struct {
	held drystone.Map[string, Lock]
	ends drystone.Map[End, bool] // the earliest deadline comes first
}

// End is the time at which a lock expires, unless it is renewed or released before.
type End struct {
	At   time.Duration
	Name string
}

// Lock is a held lock.
type Lock struct {
	Token uint64        // the holder's fencing token
	Ends  time.Duration // in log time, which stands still while no node runs
}

// Ask is a request for a lock. The lock expires unless it is renewed by a request with its token.
type Ask struct {
	Name  string
	For   time.Duration // 0 means one minute
	Token uint64        // 0 to acquire the lock, or the holder's token to renew it
}

// ErrLost is returned to a caller whose lock has expired.
var ErrLost = &drystone.Error{Status: 410, Code: "lock_lost", Title: "The lock has ended"}

func (l *Locks) free(a Ask) bool {
	_, held := l.held.Get(a.Name)
	return !held || a.Token != 0
}

func (l *Locks) lock(ctx *drystone.Context, a Ask) (uint64, error) {
	switch lock, held := l.held.Get(a.Name); {
	case a.Token != 0 && (!held || lock.Token != a.Token):
		return 0, ErrLost
	case a.Token == 0:
		a.Token = ctx.Op // unique, and higher for later writes
	}
	if a.For <= 0 {
		a.For = time.Minute
	}
	ends := ctx.LogTime + a.For
	l.held.Set(a.Name, Lock{a.Token, ends})
	l.ends.Set(End{ends, a.Name}, true)
	return a.Token, nil
}

func (l *Locks) unlock(_ *drystone.Context, a Ask) (drystone.None, error) {
	if lock, held := l.held.Get(a.Name); !held || lock.Token != a.Token {
		return nil, ErrLost
	}
	l.held.Delete(a.Name)
	return nil, nil
}

// expire releases the expired locks, and returns the time until the next deadline.
func (l *Locks) expire(ctx *drystone.Context) (next time.Duration) {
	for e := range l.ends.All() {
		if e.At > ctx.LogTime {
			return e.At - ctx.LogTime
		}
		l.ends.Delete(e)
		if lock, held := l.held.Get(e.Name); held && lock.Ends == e.At {
			l.held.Delete(e.Name)
		}
	}
	return 0
}

var (
	app = drystone.New[Locks]("lock")
	// A call of lock blocks until the lock is free.
	lock   = drystone.WriteWhen(app, "lock", (*Locks).free, (*Locks).lock)
	unlock = drystone.Write(app, "unlock", (*Locks).unlock)
)

func main() { app.Main() }

func init() { app.Timer((*Locks).expire) }
