package storeresp

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Scripts invent error codes. Beyond maxErrorCodes, a new one counts as OTHER.
const (
	maxErrorCodes, maxErrorCodeBytes = 128, 32
	ownErrorCodes                    = `ERR WRONGTYPE NOSCRIPT EXECABORT NOAUTH NOPERM WRONGPASS
		NOPROTO NOTBUSY OOM CLUSTERDOWN LOADING TRYAGAIN UNKNOWN OTHER`
)

// stats has the counters of INFO, since the node's start.
type stats struct {
	commands map[*redis.Command]*commandStats // never changed; nil stands for an unknown command

	input, output       traffic
	rejectedConnections atomic.Int64

	mu      sync.Mutex
	errors  map[string]int64 // by code
	samples [8]statsSample   // oldest first
}

type commandStats struct {
	*redis.Command
	calls, nanos, rejected, failed atomic.Int64
}

type traffic struct{ calls, bytes atomic.Int64 }

func (t *traffic) count(bytes int, err error) (int, error) {
	if bytes > 0 {
		t.calls.Add(1)
		t.bytes.Add(int64(bytes))
	}
	return bytes, err
}

type statsSample struct{ uptime, commands, input, output int64 }

func (s *stats) init() {
	s.commands = map[*redis.Command]*commandStats{nil: {Command: &redis.Command{}}}
	for _, parent := range allCommands {
		for _, cmd := range append([]*redis.Command{parent}, parent.Subcommands...) {
			s.commands[cmd] = &commandStats{Command: cmd}
		}
	}
	s.resetErrors()
}

func (s *stats) resetErrors() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.errors = map[string]int64{}
	for code := range strings.FieldsSeq(ownErrorCodes) {
		s.errors[code] = 0
	}
}

// resetStats runs CONFIG RESETSTAT, which clears the sections commandstats and errorstats.
func resetStats(c *conn, _ int64) {
	for _, s := range c.server.stats.commands {
		for _, counter := range []*atomic.Int64{&s.calls, &s.nanos, &s.rejected, &s.failed} {
			counter.Store(0)
		}
	}
	c.server.stats.resetErrors()
	c.out.Status("OK")
}

// sample records the counters from which INFO derives its rates.
func (s *stats) sample(commands int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := copy(s.samples[:], s.samples[1:])
	s.samples[last] = statsSample{uptime(), commands, s.input.bytes.Load(), s.output.bytes.Load()}
}

// countError counts an error by its first word. Only a word in capitals is a code: a script's error
// may begin with a key, and INFO names none.
func (s *stats) countError(text string) {
	code, _, _ := strings.Cut(text, " ")
	if code == "" || len(code) > maxErrorCodeBytes ||
		strings.ContainsFunc(code, func(r rune) bool { return (r < 'A' || r > 'Z') && r != '_' }) {
		code = "ERR"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.errors[code]; !known && len(s.errors) >= maxErrorCodes {
		code = "OTHER"
	}
	s.errors[strings.Clone(code)]++
}

// countError counts the error that was last written, once, and reports whether there was one.
func (c *conn) countError() bool {
	text := c.out.LastError
	if text != "" {
		c.out.LastError = ""
		c.server.stats.countError(text)
	}
	return text != ""
}

// noteEncoded sets the last error if an encoded reply is one.
func (c *conn) noteEncoded(reply []byte) {
	const maxNoted = 256
	if len(reply) > 0 && reply[0] == '-' {
		c.out.LastError = strings.TrimSuffix(string(reply[1:min(len(reply), maxNoted)]), "\r\n") + " "
	}
}

// addTime divides the time of a request evenly among the commands of a span.
func (s span) addTime(d time.Duration) {
	for rest := s.commands[s.from:s.to]; len(rest) > 0; {
		stats, count := rest[0].stats, 1
		for count < len(rest) && rest[count].stats == stats {
			count++
		}
		if rest = rest[count:]; stats != nil {
			stats.nanos.Add(int64(d) * int64(count) / int64(s.to-s.from))
		}
	}
}

func statsLines(c *conn, _ *api.Status) []any {
	s := &c.server.stats
	s.mu.Lock()
	from, to, errors := s.samples[0], s.samples[len(s.samples)-1], int64(0)
	for _, count := range s.errors {
		errors += count
	}
	s.mu.Unlock()
	seconds := time.Duration(max(1, to.uptime-from.uptime)).Seconds()
	kbps := func(bytes int64) string { return fmt.Sprintf("%.2f", float64(bytes)/1024/seconds) }
	channels, patterns := c.server.hub.TopicCounts()
	return append([]any{"total_connections_received", c.server.count().accepted,
		"total_commands_processed", c.server.commands.Load(),
		"instantaneous_ops_per_sec", int64(float64(to.commands-from.commands) / seconds),
		"total_net_input_bytes", s.input.bytes.Load(), "total_net_output_bytes", s.output.bytes.Load(),
		"instantaneous_input_kbps", kbps(to.input - from.input),
		"instantaneous_output_kbps", kbps(to.output - from.output),
		"rejected_connections", s.rejectedConnections.Load(),
		"pubsub_channels", channels, "pubsub_patterns", patterns, "total_error_replies", errors,
		"total_reads_processed", s.input.calls.Load(), "total_writes_processed", s.output.calls.Load(),
	}, zeros(`evicted_keys sync_full sync_partial_ok sync_partial_err pubsubshard_channels
		latest_fork_usec total_forks migrate_cached_sockets slave_expires_tracked_keys
		active_defrag_hits active_defrag_misses active_defrag_key_hits active_defrag_key_misses
		total_active_defrag_time current_active_defrag_time tracking_total_keys tracking_total_items
		tracking_total_prefixes dump_payload_sanitizations`)...)
}

func commandLines(c *conn, _ *api.Status) (lines []any) {
	byName := func(a, b *commandStats) int { return strings.Compare(a.Name, b.Name) }
	for _, s := range slices.SortedFunc(maps.Values(c.server.stats.commands), byName) {
		calls, rejected, micros := s.calls.Load(), s.rejected.Load(), s.nanos.Load()/1000
		if s.Name != "" && calls+rejected > 0 {
			lines = append(lines, "cmdstat_"+s.Name, fmt.Sprintf(
				"calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
				calls, micros, float64(micros)/float64(max(calls, 1)), rejected, s.failed.Load()))
		}
	}
	return lines
}

func errorLines(c *conn, _ *api.Status) (lines []any) {
	s := &c.server.stats
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, code := range slices.Sorted(maps.Keys(s.errors)) {
		if count := s.errors[code]; count > 0 {
			lines = append(lines, "errorstat_"+code, fmt.Sprint("count=", count))
		}
	}
	return lines
}
