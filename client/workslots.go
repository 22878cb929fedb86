package client

import (
	"context"
	"sync/atomic"
	"time"
)

// quickJob is the time under which a job's slot runs the next job before the acknowledgement is
// confirmed.
const quickJob = time.Millisecond

// permitTimeout is how long a job waits for the acknowledgement before it, at most a quarter of its
// lease. It is then returned uncounted, so that another worker can run it.
const permitTimeout = 500 * time.Millisecond

// workSlots limits the jobs of a worker. A slot is passed on in two steps, so that the
// acknowledgement of one job and the reserve of the next share a round of replication:
//
//   - Its next job is reserved as the acknowledgement is sent. After a nack, the reserve waits for
//     the reply, because the returned job may be the next one.
//   - That job starts once it has the slot's permit, which returns with the reply. So a kill
//     repeats at most one job of each slot, apart from quick jobs.
type workSlots struct {
	busy    atomic.Int64  // slots for which no job may be reserved
	freed   chan struct{} // signals that busy has fallen
	permits chan struct{} // has an element for each permit that is taken
}

func newWorkSlots(count int) *workSlots {
	return &workSlots{freed: make(chan struct{}, 1), permits: make(chan struct{}, count)}
}

// takePermit waits for a permit. It returns false if ctx ends or the timeout passes first.
func (s *workSlots) takePermit(ctx context.Context, timeout time.Duration) bool {
	select {
	case s.permits <- struct{}{}: // the usual case needs no timer
		return true
	default:
	}
	select {
	case s.permits <- struct{}{}:
		return true
	case <-ctx.Done():
	case <-time.After(timeout):
	}
	return false
}

// onSending is called before results are sent.
func (s *workSlots) onSending(results ...jobResult) {
	early := 0
	for _, r := range results {
		if r.sharesRound {
			early++
		}
		if r.quick {
			<-s.permits
		}
	}
	s.free(early)
}

// onConfirmed is called once the cluster has replied to results, or the worker has given up.
func (s *workSlots) onConfirmed(results ...jobResult) {
	others := 0
	for _, r := range results {
		if !r.sharesRound {
			others++
		}
		if r.hasPermit && !r.quick {
			<-s.permits
		}
	}
	s.free(others)
}

func (s *workSlots) free(count int) {
	if count == 0 {
		return
	}
	s.busy.Add(-int64(count))
	select {
	case s.freed <- struct{}{}:
	default:
	}
}
