package overview

import "github.com/drystone-store/drystone/internal/store/native"

// Trouble is the reason why a queue needs attention. A higher value is more urgent.
type Trouble uint8

// The kinds of trouble. docs/reference/http.md defines them.
const (
	NoTrouble Trouble = iota
	NoWorker
	Paused
	Dead
	Backoff
	Blocked
	Stuck
)

var troubleNames = [...]string{"", "no_worker", "paused", "dead", "backoff", "blocked", "stuck"}

// String returns the name that the API uses.
func (t Trouble) String() string { return troubleNames[t] }

const (
	// stalledAfterMs is how long jobs may wait while none is reserved.
	stalledAfterMs = 10_000
	// hungAfterMs is how long jobs may wait behind running jobs, which may only be long.
	hungAfterMs = 60_000
)

// troubleOf returns the most urgent trouble of a queue. The caller determines whether the queue is
// stalled.
func troubleOf(q *native.InspectedQueue, isStalled bool) Trouble {
	switch {
	case isStalled && q.Reserved+q.Done+q.Failed > 0:
		return Stuck
	case q.HasBlockedGroup:
		return Blocked
	case q.Retries > 0:
		return Backoff
	case q.Dead > 0:
		return Dead
	case q.Paused && q.Size > 0:
		return Paused
	case isStalled:
		return NoWorker
	}
	return NoTrouble
}

// seemsStalled reports whether, at the log time now, a queue's jobs have waited too long for a
// worker. A pause or a rate excuses the wait.
func seemsStalled(q *native.InspectedQueue, now uint64) bool {
	isAtConcurrency := q.Limit.Concurrency > 0 && q.Reserved >= q.Limit.Concurrency
	waitsForRate := q.ThrottledUntil > now && !isAtConcurrency
	if !q.HasCounts || q.Paused || waitsForRate {
		return false
	}
	if q.Reserved > 0 {
		return q.AgeMs(now) >= hungAfterMs && q.NewestLeaseStart+hungAfterMs <= now
	}
	// A worker cannot take a parked job.
	return q.AgeMs(now) >= stalledAfterMs && q.Size > q.Parked
}

// hasProgressed reports whether a job has left a queue between its inspection and a later sample.
func hasProgressed(q *native.InspectedQueue, later *native.QueueSample) bool {
	return later.Done != q.Done || later.Waiting < q.Size
}
