// Command lock gives out locks that end by themselves. Whoever gets one gets a token with it: a
// later token is higher, so what the lock protects can refuse whoever is late.
package main

import (
	"time"

	"github.com/drystone-store/drystone"
)

// Locks are those that are held, by name.
type Locks struct {
	held drystone.Map[string, Lock]
	ends drystone.Map[End, bool] // the next one is the first
}

// End is when a lock ends, unless it was prolonged or given back.
type End struct {
	At   time.Duration
	Name string
}

// Lock is one that somebody holds.
type Lock struct {
	Token uint64        // of who holds it
	Ends  time.Duration // in log time, which stands still while no node runs
}

// Ask is for a lock. It ends after a while unless it is asked for again with its token.
type Ask struct {
	Name  string
	For   time.Duration // 0: a minute
	Token uint64        // 0: of who has none yet
}

// ErrLost tells who was too late that the lock is somebody else's by now.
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
		a.Token = ctx.Op // no two operations have the same, and later ones have more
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

// expire ends the locks whose time is over, and returns when the next one ends.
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
	// Whoever calls lock waits until it is free.
	lock   = drystone.WriteWhen(app, "lock", (*Locks).free, (*Locks).lock)
	unlock = drystone.Write(app, "unlock", (*Locks).unlock)
)

func main() { app.Main() }

func init() { app.Timer((*Locks).expire) }
