package outbox

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

const (
	pollInterval = 100 * time.Millisecond // how often an idle relay polls

	// The bounds of poller.commitWait.
	minCommitWait = 100 * time.Microsecond
	maxCommitWait = 16 * time.Millisecond
)

// poller decides when a running relay polls its table.
//
// Enqueue reports each insert to the pollers of its process, but returns before the commit. So the
// poller waits for about as long as recent commits took, and then doubles its wait until it finds a
// row. With commits of 3 ms, it polls after about 4 ms. If the transaction is rolled back, it polls
// after another 8, 16, 32 and 64 ms, and is then idle again.
//
// Further inserts do not shorten these waits. The inserts may go to a table of the same name in
// another database, and would then keep this relay polling in vain, without a pause.
type poller struct {
	table   tableName
	inserts chan time.Time // the time of the first insert since the last poll began

	commitWait time.Duration // the first wait after an insert
	backoff    time.Duration // the last wait since an insert, or 0 if the poller expects no row
	polledAt   time.Time     // when the last poll began
}

// pollers has the pollers of this process.
var pollers struct {
	sync.RWMutex
	all []*poller
}

// newPoller returns a poller that gets the inserts into a table, until it is closed.
func newPoller(table tableName) *poller {
	p := &poller{table: table, inserts: make(chan time.Time, 1), commitWait: minCommitWait}
	pollers.Lock()
	defer pollers.Unlock()
	pollers.all = append(pollers.all, p)
	return p
}

func (p *poller) close() {
	pollers.Lock()
	defer pollers.Unlock()
	pollers.all = slices.DeleteFunc(pollers.all, func(other *poller) bool { return other == p })
}

// reportInsert wakes the pollers of a table. It never blocks on a busy poller.
func reportInsert(table tableName) {
	pollers.RLock()
	defer pollers.RUnlock()
	for _, p := range pollers.all {
		if p.table.mayEqual(table) {
			select {
			case p.inserts <- time.Now():
			default:
			}
		}
	}
}

// wait returns when the next poll is due, or when ctx ends. moved is the number of jobs that the
// last poll has moved.
func (p *poller) wait(ctx context.Context, moved int) {
	wasExpected := p.backoff > 0
	if wasExpected && moved > 0 {
		p.adjustCommitWait()
	}
	switch {
	case moved > 1 || moved == 1 && !wasExpected: // more rows may be waiting
		p.backoff = 0
	case moved == 0 && wasExpected && 2*p.backoff < pollInterval:
		p.backoff *= 2
		// A timer can take a millisecond, however short it is. The poll itself often took long enough.
		ctxtime.Sleep(ctx, p.backoff-time.Since(p.polledAt))
	default:
		p.backoff = 0
		p.waitForInsert(ctx)
	}
	// The next poll looks for the rows of all inserts that were reported so far. So consume a pending
	// report now, and set backoff to note that a row is expected.
	select {
	case <-p.inserts:
		p.backoff = max(p.backoff, p.commitWait)
	default:
	}
	p.polledAt = time.Now()
}

// adjustCommitWait adapts commitWait after a poll has found an expected row. If that was the first
// poll after the insert, commitWait shrinks by a quarter, and otherwise it doubles. With these two
// factors, about seven in ten first polls succeed, however fast the database is.
func (p *poller) adjustCommitWait() {
	if p.backoff == p.commitWait {
		p.commitWait = max(p.commitWait*3/4, minCommitWait)
	} else {
		p.commitWait = min(p.commitWait*2, maxCommitWait)
	}
}

// waitForInsert waits until an insert may have committed, or for pollInterval if none is reported.
func (p *poller) waitForInsert(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(pollInterval):
	case insertedAt := <-p.inserts:
		p.backoff = p.commitWait
		ctxtime.Sleep(ctx, p.commitWait-time.Since(insertedAt))
	}
}
