package storeresp

import (
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/store/redis"
)

// resetStats runs CONFIG RESETSTAT, which clears the sections commandstats and errorstats.
func resetStats(c *conn, _ int64) {
	c.server.stats.Reset()
	c.out.Status("OK")
}

// addTime divides the time of a request evenly among the commands of a span.
func (s span) addTime(d time.Duration) {
	for rest := s.commands[s.from:s.to]; len(rest) > 0; {
		counted, count := rest[0].stats, 1
		for count < len(rest) && rest[count].stats == counted {
			count++
		}
		rest = rest[count:]
		if counted != nil {
			counted.Nanos.Add(int64(d) * int64(count) / int64(s.to-s.from))
		}
	}
}

// LimitRefusals returns the number of refused commands for each limit.
func (s *Server) LimitRefusals() map[string]uint64 { return s.refused.Totals() }

// recordRefusal counts a command that was refused at a limit, and logs it unless the rate limit of
// the log suppresses that. It calls subject only if it logs the command.
func (c *conn) recordRefusal(limit redis.Limit, command string, subject func() redis.Subject) {
	if total, logs := c.server.refused.Add(limit, time.Now()); logs {
		s := subject()
		c.server.Log.Warn("a Redis command was refused at a limit", "limit", string(limit),
			"command", command, "script", escape(s.Script), "key", escape(s.Key),
			"client", c.socket.RemoteAddr().String(), "total", total)
	}
}

// recordIfLimit calls recordRefusal for the current command if err reports that a limit was
// exceeded. It is for the limits that the connection checks itself, before a command reaches the
// store.
func (c *conn) recordIfLimit(arguments [][]byte, err error) {
	if err == nil {
		return
	}
	if limit, cmd := redis.LimitOfError(err), c.command; limit != "" {
		c.recordRefusal(limit, cmd.Name, func() redis.Subject { return cmd.FindSubject(arguments) })
	}
}

// escape returns text with Go escapes, so that it is printable ASCII whatever the format of the
// log.
func escape(text string) string {
	quoted := strconv.QuoteToASCII(text)
	return quoted[1 : len(quoted)-1]
}
