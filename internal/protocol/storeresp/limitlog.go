package storeresp

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Job libraries hide the error of a refused command, and retry it forever. So the node that sends
// the error also counts it, logs it, and has a warning while it repeats.

// A limit has a warning from the refusalsToWarn-th refusal of a series on. A series ends after
// seriesGap without a refusal, which is longer than the periods of the libraries' upkeep.
const (
	refusalsToWarn = 3
	seriesGap      = 2 * time.Minute
)

// limitLog counts the refusals at each limit.
type limitLog struct {
	warnings *warning.Board

	mu     sync.Mutex
	limits map[redis.Limit]limitCount
}

type limitCount struct {
	total, inSeries  uint64
	lastAt, loggedAt time.Time
}

// add counts a refusal. It returns the limit's total, and whether this refusal must be logged.
func (l *limitLog) add(limit redis.Limit, now time.Time) (total uint64, logs bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.limits[limit]
	n.total, n.inSeries, n.lastAt = n.total+1, n.inSeries+1, now
	if logs = now.Sub(n.loggedAt) >= warnEvery; logs {
		n.loggedAt = now
	}
	if l.limits[limit] = n; n.inSeries == refusalsToWarn {
		l.warnings.Set(warning.LimitRefusals, string(limit), fmt.Sprintf("Redis commands are "+
			"repeatedly refused at the limit %s, which can stall a queue. This node's log names the "+
			"command, the script and the key.", limit))
	}
	return n.total, logs
}

// endSeries clears the warnings of the limits without a recent refusal.
func (l *limitLog) endSeries(now time.Time) {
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

// LimitRefusals returns the number of refused commands for each limit.
func (s *Server) LimitRefusals() map[string]uint64 {
	s.refused.mu.Lock()
	defer s.refused.mu.Unlock()
	all := map[string]uint64{}
	for _, limit := range redis.Limits { // so that increase() counts the first refusal too
		all[string(limit)] = 0
	}
	for limit, n := range s.refused.limits {
		all[string(limit)] = n.total
	}
	return all
}

// recordRefusal counts a refused command. It calls subject only if it also logs the command.
func (c *conn) recordRefusal(limit redis.Limit, command string, subject func() redis.Subject) {
	if total, logs := c.server.refused.add(limit, time.Now()); logs {
		s := subject()
		c.server.Log.Warn("a Redis command was refused at a limit", "limit", string(limit),
			"command", command, "script", escape(s.Script), "key", escape(s.Key),
			"client", c.socket.RemoteAddr().String(), "total", total)
	}
}

// recordIfLimit records the current command if the connection itself has refused it at a limit.
func (c *conn) recordIfLimit(arguments [][]byte, err error) {
	if err == nil {
		return
	}
	if limit, cmd := redis.LimitOfError(err), c.command; limit != "" {
		c.recordRefusal(limit, cmd.Name, func() redis.Subject { return cmd.FindSubject(arguments) })
	}
}

// escape returns any bytes as printable ASCII, whatever the format of the log.
func escape(text string) string {
	quoted := strconv.QuoteToASCII(text)
	return quoted[1 : len(quoted)-1]
}
