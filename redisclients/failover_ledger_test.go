package redisclients

import (
	"slices"
	"sync"
)

// jobLedger counts what happens to each job, outside the broker. It is safe for concurrent use.
type jobLedger struct {
	mu     sync.Mutex
	events map[string]map[int]int // by event and job
}

func (l *jobLedger) record(event string, job int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.events[event] == nil {
		l.events[event] = map[int]int{}
	}
	l.events[event][job]++
}

// jobs returns the number of distinct jobs with an event.
func (l *jobLedger) jobs(event string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.events[event])
}

func (l *jobLedger) has(event string, job int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.events[event][job] > 0
}

// neverRan returns the acknowledged jobs that have not run.
func (l *jobLedger) neverRan() (jobs []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for job := range l.events["acknowledged"] {
		if l.events["ran"][job] == 0 {
			jobs = append(jobs, job)
		}
	}
	slices.Sort(jobs)
	return jobs
}

// ranTwice returns the number of jobs that have run more than once.
func (l *jobLedger) ranTwice() (jobs int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, runs := range l.events["ran"] {
		if runs > 1 {
			jobs++
		}
	}
	return jobs
}
