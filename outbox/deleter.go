package outbox

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

const (
	// deleteInterval is the pause after each statement of a deleter.
	deleteInterval = 50 * time.Millisecond

	// maxPostponedRows is how many rows may wait for the next statement of a deleter.
	maxPostponedRows = 128

	// minLeaseLeft is how much of its lease a row must have left for a deleter, so that no relay
	// claims it again while it waits.
	minLeaseLeft = time.Second

	// minRestartTime is how long a job's name must outlast the lease for its row to go to a deleter.
	// If the only relay crashes, it has that long to return and send the row again.
	minRestartTime = 10 * time.Minute
)

// deleter deletes the rows of a running relay's lone jobs, so that each does not pay for a
// statement and a commit of its own. The relay deletes a larger batch itself. Under load, the time
// of that delete lets the next batch grow, which saves requests to the cluster.
//
// A deleter deletes the first row at once, and then pauses. So the rows of an almost idle relay do
// not wait at all, and with a job every 2 ms, one statement deletes 25 rows. It has its own
// goroutine, so that its rows do not wait for a later batch that hangs.
//
// A row that waits is still leased. After a crash, it is like any other row between its enqueue and
// its delete: a relay sends it again after the lease, and drystone ignores the duplicate.
type deleter struct {
	ids     chan string // of the rows that wait
	running sync.WaitGroup
}

// mayDeleteLater reports whether the row of an enqueued job may wait for a deleter. The deadline of
// ctx must be no later than the end of the row's lease.
//
// A crash must not double a job whose row waits. So the job must have its row's ID as a name, and
// that name must be new. A job's own name may be free as soon as the job has run, and the name of a
// duplicate may be about to expire.
func (r Relay) mayDeleteLater(ctx context.Context, job row, result client.Enqueued) bool {
	deadline, _ := ctx.Deadline()
	return job.options.Unique == "" && !result.Duplicate &&
		time.Until(deadline) >= minLeaseLeft && r.Keep-r.Lease >= minRestartTime
}

// startDeleter returns a deleter that logs its errors. After stop has ended, it no longer pauses,
// and has cleanupGrace to finish. The caller must call close.
func (r Relay) startDeleter(stop context.Context, t *table) *deleter {
	d := &deleter{ids: make(chan string, maxPostponedRows)}
	d.running.Go(func() {
		cleanup, cancelCleanup := withGrace(stop, cleanupGrace, math.MaxInt64)
		defer cancelCleanup()
		for first := range d.ids {
			ids := []string{first}
			for range len(d.ids) {
				ids = append(ids, <-d.ids)
			}
			ctx, cancel := context.WithTimeout(cleanup, r.cleanupTimeout())
			err := t.delete(ctx, ids)
			cancel()
			if err != nil {
				r.log(stop, err)
			}
			ctxtime.Sleep(stop, deleteInterval)
		}
	})
	return d
}

// add reports whether d has taken a row. It refuses the row if d is nil or has fallen behind. The
// caller must then delete the row itself, which slows it down to the database's pace.
func (d *deleter) add(id string) bool {
	if d == nil {
		return false
	}
	select {
	case d.ids <- id:
		return true
	default:
		return false
	}
}

// close returns when d has deleted all its rows, or has failed to.
func (d *deleter) close() {
	close(d.ids)
	d.running.Wait()
}
