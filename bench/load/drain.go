package load

import (
	"fmt"
	"sync/atomic"
	"time"
)

// Drain describes a run in which one worker, with Slots worker slots, finishes a backlog of jobs.
type Drain struct {
	Jobs, Slots int
	JobTime     time.Duration // how long each job sleeps
}

// Handler runs and counts the jobs of a Drain.
type Handler struct {
	// Finished is closed when the last job has run. At that point the server has not yet confirmed
	// that job's result.
	Finished chan struct{}

	drain   Drain
	handled atomic.Int64
}

// NewHandler returns the handler for one drain.
func NewHandler(d Drain) *Handler { return &Handler{Finished: make(chan struct{}), drain: d} }

// Handle runs one job. It is safe for concurrent use.
func (h *Handler) Handle() {
	time.Sleep(h.drain.JobTime)
	if h.handled.Add(1) == int64(h.drain.Jobs) {
		close(h.Finished)
	}
}

// Check returns an error unless as many jobs have run as the backlog had, and unfinished is 0.
// unfinished is the number of jobs that the server still reports after the drain.
func (h *Handler) Check(unfinished int) error {
	if handled := int(h.handled.Load()); handled != h.drain.Jobs || unfinished != 0 {
		return fmt.Errorf("%d of %d jobs have run, and the server has %d unfinished jobs",
			handled, h.drain.Jobs, unfinished)
	}
	return nil
}
