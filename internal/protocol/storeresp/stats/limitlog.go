package stats

import (
	"fmt"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Job libraries hide the error of a refused command, and retry the command forever. So the node
// that sends the error also counts it and logs it, and raises a warning while the refusals
// continue.

// A series is a run of refusals at one limit. It raises a warning once it has refusalsToWarn
// refusals, and ends after seriesGap without a refusal. seriesGap is longer than the intervals at
// which job libraries run their periodic maintenance, so refusals of that maintenance form one
// series.
const (
	refusalsToWarn = 3
	seriesGap      = 2 * time.Minute
)

// logEvery is the minimum time between two log lines about one limit.
const logEvery = 10 * time.Second

// LimitLog counts the refusals at each limit.
type LimitLog struct {
	warnings *warning.Board

	mu     sync.Mutex
	limits map[redis.Limit]limitCount
}

// NewLimitLog returns an empty log that puts its warnings on a board.
func NewLimitLog(warnings *warning.Board) *LimitLog {
	return &LimitLog{warnings: warnings, limits: map[redis.Limit]limitCount{}}
}

type limitCount struct {
	total, inSeries  uint64
	lastAt, loggedAt time.Time
}

// Add counts a refusal. It returns the limit's total, and whether this refusal must be logged.
func (l *LimitLog) Add(limit redis.Limit, now time.Time) (total uint64, logs bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.limits[limit]
	n.total++
	n.inSeries++
	n.lastAt = now
	logs = now.Sub(n.loggedAt) >= logEvery
	if logs {
		n.loggedAt = now
	}
	l.limits[limit] = n
	if n.inSeries == refusalsToWarn {
		l.warnings.Set(warning.LimitRefusals, string(limit), fmt.Sprintf("Redis commands are "+
			"repeatedly refused at the limit %s, which can stall a queue. This node's log names the "+
			"command, the script and the key.", limit))
	}
	return n.total, logs
}

// EndSeries clears the warnings of the limits without a recent refusal.
func (l *LimitLog) EndSeries(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for limit, n := range l.limits {
		if n.inSeries > 0 && now.Sub(n.lastAt) > seriesGap {
			n.inSeries = 0
			l.limits[limit] = n
			l.warnings.Clear(warning.LimitRefusals, string(limit))
		}
	}
}

// Totals returns the number of refused commands for each limit.
func (l *LimitLog) Totals() map[string]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[string]uint64{}
	// Export a zero for each limit, so that Prometheus's increase() counts the first refusal too.
	for _, limit := range redis.Limits {
		all[string(limit)] = 0
	}
	for limit, n := range l.limits {
		all[string(limit)] = n.total
	}
	return all
}
