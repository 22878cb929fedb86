package application

import "time"

const (
	// hashPauseFactor limits comparisons to 1% of one core. If the leader needed time t to copy and
	// hash its state, it starts comparisons of whole states at least hashPauseFactor*t apart. For
	// example, after 200 ms for the copy and 700 ms for the hash, it waits for 90 s.
	hashPauseFactor = 100

	// reportIntervals is how many intervals the leader waits for the hashes of a large state, because
	// the next comparison makes late reports worthless. A member that is down never reports.
	reportIntervals = 3
)

// comparisonSchedule decides when a leader starts a comparison, and whether that covers the whole
// state or only the results of writes. Followers keep a schedule too, for when they become leader.
type comparisonSchedule struct {
	interval time.Duration // App.CompareInterval

	// The last comparison of whole states: its comparison.At, when it started, and how long this
	// node needed for its copy and hash.
	at      uint64
	started time.Time
	took    time.Duration

	seen       uint64 // comparison.At of the last comparison of either kind
	isStarting bool   // this node has just started a comparison of whole states
	owesState  bool   // the latest writes were only compared by their results
}

// observe records the cost of the current comparison, if this node hashes its whole state for it.
func (s *comparisonSchedule) observe(c comparisonStatus, now time.Time) {
	if c.At > s.seen && !s.isStarting {
		if c.Took > 0 {
			s.started = now
		}
		s.owesState = c.OnlyResults || c.Slow && c.Took == 0
	}
	if c.Took > 0 {
		s.at = c.At
		s.took = c.Took
	}
	s.seen = max(s.seen, c.At)
	s.isStarting = false
}

// next returns the command that starts a comparison, and whether the leader should append it now.
// members is the size of the cluster.
func (s *comparisonSchedule) next(c comparisonStatus, members int, now time.Time) (
	start hashReport, isDue bool,
) {
	elapsed := now.Sub(s.started)
	awaitsReports := c.Slow && c.At == s.at && len(c.Told) < members &&
		elapsed < reportIntervals*s.interval
	mayCopy := elapsed >= hashPauseFactor*s.took && !(c.Slow && c.Tight)
	switch {
	case c.Hashing, awaitsReports:
		return hashReport{}, false
	case mayCopy && (c.Writes > 0 || c.Split || s.owesState):
		s.started = now
		s.isStarting = true
		s.owesState = false
		return hashReport{}, true
	case c.Slow && c.Writes > 0 && !c.Split: // equal results would hide that the states differ
		return compareResults, true
	}
	return hashReport{}, false
}
