package storehttp

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/store/native"
)

// This file keeps the queue history, which is the last hour of each queue's counts, in the
// memory of one node.
//
// A round samples all tracked queues with one read of the local state, so it causes neither a peer
// message nor a log entry. A node that is not up to date skips the round. That leaves a gap, which
// is better than a sample that shows the node's catching up as a peak of work.
//
// historyTable.Run takes the samples, on a goroutine of the server.

const (
	// historyInterval is the time between two rounds of sampling.
	historyInterval = 15 * time.Second
	// historySpan is how long a sample is kept.
	historySpan = time.Hour
	// maxHistoryQueues is the maximum number of queues that have a history. Their samples and names
	// take at most 8 MB.
	maxHistoryQueues = 1000

	maxRounds = int(historySpan/historyInterval) + 1
)

// historySample has the counts of a queue at one time.
type historySample struct {
	At           time.Time // on this node's wall clock
	Waiting      uint64
	Held         bool // paused or rate-limited; see native.QueueSample
	HasTotals    bool // otherwise Done and Failed are 0
	Done, Failed uint64
}

// historyTable holds the queue histories of a node. The zero value is empty. It is safe for
// concurrent use.
type historyTable struct {
	mu     sync.Mutex
	rounds []time.Time // oldest first
	queues map[native.QueueName]*series
	// requested holds the untracked names that were passed to Look since the last round, each with the
	// value of lookups at that call. The next round starts to track such a name only if its queue
	// exists, so that a mistyped name does not displace another queue's history.
	requested map[native.QueueName]uint64
	lookups   uint64 // counts the calls of Look, to tell which was the latest
}

// series is the history of one queue.
type series struct {
	// points has one point for each of the last rounds. The times are in historyTable.rounds.
	points []point

	lastLookup uint64 // historyTable.lookups at the last Look for this queue, or 0
	// missing counts the consecutive rounds, up to the last one, in which the queue did not exist.
	missing    int
	hasWorkers bool
}

// point is a sample without its time.
type point struct{ waiting, done, failed uint64 }

// A point stores the flags Held and HasTotals inside its counts, because separate fields would add
// a third to its size.
const (
	heldBit  = 1 << 63        // set in point.waiting if Held is true
	noTotals = math.MaxUint64 // the value of point.done if HasTotals is false
)

// Look returns the history of a queue, oldest first, or nil if the queue is not tracked. It also
// gives the queue priority when more than maxHistoryQueues queues compete for the table.
func (t *historyTable) Look(name native.QueueName, now time.Time) []historySample {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lookups++
	s := t.queues[name]
	if s == nil {
		t.request(name)
		return nil
	}
	s.lastLookup = t.lookups

	samples := make([]historySample, 0, len(s.points))
	for i, at := range t.rounds[len(t.rounds)-len(s.points):] {
		if now.Sub(at) <= historySpan {
			samples = append(samples, s.points[i].sampleAt(at))
		}
	}
	return samples
}

func (p point) sampleAt(at time.Time) historySample {
	s := historySample{At: at, Waiting: p.waiting &^ heldBit, Held: p.waiting&heldBit != 0}
	if p.done != noTotals {
		s.HasTotals = true
		s.Done = p.done
		s.Failed = p.failed
	}
	return s
}

func (t *historyTable) request(name native.QueueName) {
	if t.requested == nil {
		t.requested = map[native.QueueName]uint64{}
	}
	if len(t.requested) < maxHistoryQueues {
		t.requested[cloneName(name)] = t.lookups
	}
}

// cloneName copies a name, so that the table does not share memory with the URL or the command that
// the name came from.
func cloneName(name native.QueueName) native.QueueName {
	return native.QueueName{Database: name.Database, Name: strings.Clone(name.Name)}
}

// names returns the queues that the next round must read.
func (t *historyTable) names() []native.QueueName {
	t.mu.Lock()
	defer t.mu.Unlock()
	names := make([]native.QueueName, 0, len(t.queues)+len(t.requested))
	for name := range t.queues {
		names = append(names, name)
	}
	for name := range t.requested {
		names = append(names, name)
	}
	return names
}

// candidate is a queue that competes for a place in the table.
type candidate struct {
	*series
	sample *native.QueueSample
}

// record stores the samples of one round, and drops the queues that no longer have a place in the
// table. samples must list every tracked queue first, and then the untracked queues.
func (t *historyTable) record(at time.Time, samples []native.QueueSample) {
	t.mu.Lock()
	defer t.mu.Unlock()
	candidates := t.rank(samples)
	for i, c := range candidates {
		name := c.sample.QueueName
		if i >= maxHistoryQueues || c.missing >= maxRounds {
			delete(t.queues, name)
			continue
		}
		if t.queues[name] == nil {
			t.track(name, c.series)
		}
		c.add(c.sample)
	}
	if len(t.queues) == 0 {
		t.rounds = nil
		return
	}
	t.addRound(at)
}

// rank returns the candidates for the table: the tracked queues, and the untracked queues that
// exist. If there are more than maxHistoryQueues, it sorts them with compareCandidates, and a
// tracked queue wins a tie against an untracked one.
func (t *historyTable) rank(samples []native.QueueSample) []candidate {
	candidates := make([]candidate, 0, len(samples))
	for i := range samples {
		sample := &samples[i]
		lookup := t.requested[sample.QueueName]
		delete(t.requested, sample.QueueName)
		s := t.queues[sample.QueueName]
		if s == nil && !sample.Exists {
			continue
		}
		if s == nil {
			s = &series{lastLookup: lookup}
		}
		s.hasWorkers = sample.Done > 0 || sample.Failed > 0
		s.missing++
		if sample.Exists {
			s.missing = 0
		}
		candidates = append(candidates, candidate{s, sample})
	}
	if len(candidates) > maxHistoryQueues {
		slices.SortStableFunc(candidates, compareCandidates)
	}
	return candidates
}

// compareCandidates sorts the queues that most deserve a history first. It prefers the queue that
// was passed to Look more recently, then the queue that has been missing for fewer rounds, and then
// a queue with workers.
func compareCandidates(a, b candidate) int {
	order := cmp.Or(cmp.Compare(b.lastLookup, a.lastLookup), cmp.Compare(a.missing, b.missing))
	switch {
	case order != 0 || a.hasWorkers == b.hasWorkers:
		return order
	case a.hasWorkers:
		return -1
	}
	return 1
}

func (t *historyTable) track(name native.QueueName, s *series) {
	if t.queues == nil {
		t.queues = map[native.QueueName]*series{}
	}
	t.queues[cloneName(name)] = s
}

// add appends a sample. If the Done or Failed total has fallen, the queue's stack has been created
// anew, so add first drops the earlier points.
func (s *series) add(sample *native.QueueSample) {
	if n := len(s.points); n > 0 {
		last := s.points[n-1]
		if last.done != noTotals && (sample.Done < last.done || sample.Failed < last.failed) {
			s.points = s.points[:0]
		}
	}
	if len(s.points) == maxRounds {
		s.points = slices.Delete(s.points, 0, 1)
	}
	p := point{sample.Waiting, sample.Done, sample.Failed}
	if sample.Held {
		p.waiting |= heldBit
	}
	if !sample.ShowsTotals {
		p.done = noTotals
	}
	s.points = append(s.points, p)
}

// addRound appends the time of a round. If the wall clock was set back, it moves the earlier rounds
// back too, so that the samples stay in order.
func (t *historyTable) addRound(at time.Time) {
	if n := len(t.rounds); n > 0 && !at.After(t.rounds[n-1]) {
		step := at.Add(-historyInterval).Sub(t.rounds[n-1])
		for i := range t.rounds {
			t.rounds[i] = t.rounds[i].Add(step)
		}
	}
	if len(t.rounds) == maxRounds {
		t.rounds = slices.Delete(t.rounds, 0, 1)
	}
	t.rounds = append(t.rounds, at)
}
