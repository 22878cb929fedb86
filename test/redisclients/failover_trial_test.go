package redisclients

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"
)

// jobTrial is one run of all libraries on one broker.
type jobTrial struct {
	t       *testing.T
	broker  broker
	events  []brokerEvent
	scripts string // the directory
	queues  []*jobQueue
	begun   int // the number of events that have begun
}

// runEvents keeps the libraries busy through all events. A job belongs to the event in which it was
// enqueued, so each event begins and ends by waiting for new jobs to run.
func (r *jobTrial) runEvents(libraries []jobLibrary) {
	ctx, stop := context.WithCancel(r.t.Context())
	var producers sync.WaitGroup
	defer producers.Wait()
	defer stop()
	for _, library := range libraries {
		r.queues = append(r.queues, &jobQueue{jobLibrary: library, hung: make(chan struct{})})
	}
	for i, event := range r.events {
		for _, q := range r.queues {
			if q.beginEvent(); i == 0 {
				q.start(r, q)
				producers.Go(func() { q.produce(ctx) })
				if q.hasGroup {
					producers.Go(func() { q.killWorkers(ctx) })
				}
			}
		}
		r.begun++
		r.awaitNewJobs()
		r.t.Log(time.Now().Format(time.TimeOnly), event.name)
		event.run(r)
	}
}

// awaitNewJobs waits until each library runs jobs that are enqueued after the call. If one runs no
// new job for a minute, its worker is killed, which counts as an exit.
func (r *jobTrial) awaitNewJobs() {
	var goals []int
	for _, q := range r.queues {
		goals = append(goals, q.current().sent+q.concurrency)
	}
	for i, q := range r.queues {
		newest, since := 0, time.Now()
		pollUntil(r.t, "new jobs of "+q.name, func() bool {
			if p := q.current(); p.newestRun > newest {
				newest, since = p.newestRun, time.Now()
			} else if time.Since(since) > time.Minute {
				select {
				case q.hung <- struct{}{}:
					r.t.Logf("a worker of %s hangs: %+v", q.name, p)
					since = time.Now()
				default:
				}
			}
			return newest >= goals[i]
		})
	}
}

// drain waits until the broker holds no job, so that a late job does not count as lost. asynq and
// Celery take minutes to recover a job.
func (r *jobTrial) drain() {
	const timeout, emptyChecks = 10 * time.Minute, 3 // a job may be on its way between two keys
	end, tick := time.Now().Add(timeout), time.Tick(time.Second)
	for _, q := range r.queues {
		pollUntil(r.t, "the last enqueue of "+q.name, func() bool {
			p := q.current()
			return p.answered == p.sent
		})
		for empty := 0; empty < emptyChecks && (*fullFailover || len(r.missing(q)) > 0); <-tick {
			hasJobs, err := r.hasBacklog(q)
			empty++
			if err != nil || hasJobs {
				empty = 0
			}
			if time.Now().After(end) {
				r.t.Fatalf("%s still has jobs after %v (%v)", q.name, timeout, err)
			}
		}
	}
}

// hasBacklog reports whether the broker holds a job of q that may still run.
func (r *jobTrial) hasBacklog(q *jobQueue) (bool, error) {
	keys, err := queryServer(r.broker.server(r.broker.leader()), q.database, q.backlogQuery()...).Int()
	if err != nil || keys > 0 || q.stack == "" {
		return keys > 0, err
	}
	return r.stackHasJobs(q.stack)
}

// missing returns the jobs that drystone must not lose, and that have not run. The small form does
// not wait for asynq's leases, and accepts a job that the broker holds under one.
func (r *jobTrial) missing(q *jobQueue) (jobs []int) {
	var leased []int
	if !*fullFailover && q.leased != nil {
		leased = q.leased()
	}
	for i, event := range r.events[:r.begun] {
		if q.hasLeases || !event.dropsReplies {
			jobs = append(jobs, q.count(i).lost...)
		}
	}
	return slices.DeleteFunc(jobs, func(job int) bool { return slices.Contains(leased, job) })
}

// checkPromises fails the test for each loss or exit that drystone's manual rules out.
func (r *jobTrial) checkPromises() {
	for _, q := range r.queues {
		if jobs := r.missing(q); len(jobs) > 0 {
			r.t.Errorf("%s: these jobs were acknowledged and never ran: %v", q.name, jobs)
		}
		for i, event := range r.events {
			c := q.count(i)
			if c.excused > 0 {
				r.t.Logf("%s: a known bug of the library ended %d workers in the %s", q.name, c.excused,
					event.name)
			}
			if exits := c.exits - c.excused; exits > 0 && !event.dropsReplies && !q.hasGroup {
				r.t.Errorf("%s: %d workers exited in the %s", q.name, exits, event.name)
			}
		}
	}
}
