package redisclients

import "sync"

// jobLedger records what happens to the jobs and workers of one library, outside the broker. It is
// safe for concurrent use.
type jobLedger struct {
	mu       sync.Mutex
	jobs     []jobRecord // by number
	exits    []int       // by event; the last event is the current one
	excused  []int       // by event: the exits that a known bug of the library has caused
	progress jobProgress
}

type jobRecord struct {
	event, runs          int
	acknowledged, failed bool
}

// jobProgress has the numbers of enqueues that began and ended, and the newest job that has run.
type jobProgress struct{ sent, answered, newestRun int }

// jobCounts is the result of a library in an event.
type jobCounts struct {
	acknowledged, failed, ranTwice, exits int
	excused                               int   // of the exits
	lost                                  []int // acknowledged, and never ran
}

func (l *jobLedger) beginEvent() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.exits = append(l.exits, 0)
	l.excused = append(l.excused, 0)
}

func (l *jobLedger) newJob() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.jobs = append(l.jobs, jobRecord{event: len(l.exits) - 1})
	l.progress.sent++
	return len(l.jobs) - 1
}

// record stores an outcome of a job, and reports whether it is a known one.
func (l *jobLedger) record(outcome string, job int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch outcome {
	case "acknowledged", "failed":
		l.jobs[job].acknowledged, l.jobs[job].failed = outcome != "failed", outcome == "failed"
		l.progress.answered++
	case "ran":
		l.jobs[job].runs++
		l.progress.newestRun = max(l.progress.newestRun, job)
	default:
		return false
	}
	return true
}

func (l *jobLedger) recordExit(excused bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.exits[len(l.exits)-1]++
	if excused {
		l.excused[len(l.excused)-1]++
	}
}

func (l *jobLedger) current() jobProgress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.progress
}

func (l *jobLedger) count(event int) jobCounts {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := jobCounts{exits: l.exits[event], excused: l.excused[event]}
	for number, job := range l.jobs {
		switch {
		case job.event != event:
			continue
		case job.failed:
			counts.failed++
		case job.acknowledged:
			if counts.acknowledged++; job.runs == 0 {
				counts.lost = append(counts.lost, number)
			}
		}
		if job.runs > 1 {
			counts.ranTwice++
		}
	}
	return counts
}
