package stats

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/store/redis"
)

// Scripts can return arbitrary error codes, so the number of codes is limited. Once there are
// maxErrorCodes, a new code counts as OTHER.
const (
	maxErrorCodes, maxErrorCodeBytes = 128, 32
	ownErrorCodes                    = `ERR WRONGTYPE NOSCRIPT EXECABORT NOAUTH NOPERM WRONGPASS
		NOPROTO NOTBUSY OOM CLUSTERDOWN LOADING TRYAGAIN UNKNOWN OTHER`
)

// Counters has the counters of INFO, since the node's start.
type Counters struct {
	Received            atomic.Int64 // commands
	Input, Output       Traffic
	RejectedConnections atomic.Int64

	commands  map[*redis.Command]*Command // read-only; the key nil stands for unknown commands
	peakBytes atomic.Uint64               // the largest used_memory that INFO has reported

	mu      sync.Mutex
	errors  map[string]int64 // by code
	samples [8]sample        // oldest first
}

// Command has the counters of one command or subcommand. A rejected call has not been executed; a
// failed one has, and its reply is an error.
type Command struct {
	*redis.Command
	Calls, Nanos, Rejected, Failed atomic.Int64
}

// Traffic counts the reads or the writes of all sockets.
type Traffic struct{ calls, bytes atomic.Int64 }

// Count counts the result of a read or write, and returns it.
func (t *Traffic) Count(bytes int, err error) (int, error) {
	if bytes > 0 {
		t.calls.Add(1)
		t.bytes.Add(int64(bytes))
	}
	return bytes, err
}

type sample struct {
	uptime                  time.Duration
	commands, input, output int64
}

var processStart = time.Now()

// NewCounters returns the counters for some commands and their subcommands.
func NewCounters(all []*redis.Command) *Counters {
	c := &Counters{commands: map[*redis.Command]*Command{nil: {Command: &redis.Command{}}}}
	for _, parent := range all {
		for _, cmd := range append([]*redis.Command{parent}, parent.Subcommands...) {
			c.commands[cmd] = &Command{Command: cmd}
		}
	}
	c.resetErrors()
	return c
}

// Of returns the counters of a command. All unknown commands, for which cmd is nil, share one set
// of counters.
func (c *Counters) Of(cmd *redis.Command) *Command { return c.commands[cmd] }

// Reset clears the sections commandstats and errorstats.
func (c *Counters) Reset() {
	for _, cmd := range c.commands {
		for _, counter := range []*atomic.Int64{&cmd.Calls, &cmd.Nanos, &cmd.Rejected, &cmd.Failed} {
			counter.Store(0)
		}
	}
	c.resetErrors()
}

// Sample records the counters from which INFO derives its rates. The rates cover the last eight
// samples.
func (c *Counters) Sample() {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := copy(c.samples[:], c.samples[1:])
	c.samples[last] = sample{
		time.Since(processStart), c.Received.Load(), c.Input.bytes.Load(), c.Output.bytes.Load(),
	}
}

func (c *Counters) resetErrors() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.errors = map[string]int64{}
	for code := range strings.FieldsSeq(ownErrorCodes) {
		c.errors[code] = 0
	}
}

// CountError counts an error reply under its code, which is its first word. A word that is not in
// capitals counts as ERR, because a script's error may begin with a key, and INFO must not reveal
// keys.
func (c *Counters) CountError(text string) {
	code, _, _ := strings.Cut(text, " ")
	if code == "" || len(code) > maxErrorCodeBytes ||
		strings.ContainsFunc(code, func(r rune) bool { return (r < 'A' || r > 'Z') && r != '_' }) {
		code = "ERR"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.errors[code]; !known && len(c.errors) >= maxErrorCodes {
		code = "OTHER"
	}
	c.errors[strings.Clone(code)]++
}

func commandLines(i *Info) (lines []any) {
	byName := func(a, b *Command) int { return strings.Compare(a.Name, b.Name) }
	for _, s := range slices.SortedFunc(maps.Values(i.Counters.commands), byName) {
		calls, rejected, micros := s.Calls.Load(), s.Rejected.Load(), s.Nanos.Load()/1000
		if s.Name != "" && calls+rejected > 0 {
			lines = append(lines, "cmdstat_"+s.Name, fmt.Sprintf(
				"calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
				calls, micros, float64(micros)/float64(max(calls, 1)), rejected, s.Failed.Load()))
		}
	}
	return lines
}

func errorLines(i *Info) (lines []any) {
	c := i.Counters
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, code := range slices.Sorted(maps.Keys(c.errors)) {
		if count := c.errors[code]; count > 0 {
			lines = append(lines, "errorstat_"+code, fmt.Sprint("count=", count))
		}
	}
	return lines
}

func statsLines(i *Info) []any {
	c := i.Counters
	c.mu.Lock()
	from, to, errors := c.samples[0], c.samples[len(c.samples)-1], int64(0)
	for _, count := range c.errors {
		errors += count
	}
	c.mu.Unlock()
	seconds := max(1, to.uptime-from.uptime).Seconds()
	kbps := func(bytes int64) string { return fmt.Sprintf("%.2f", float64(bytes)/1024/seconds) }
	return append([]any{"total_connections_received", i.Accepted,
		"total_commands_processed", c.Received.Load(),
		"instantaneous_ops_per_sec", int64(float64(to.commands-from.commands) / seconds),
		"total_net_input_bytes", c.Input.bytes.Load(), "total_net_output_bytes", c.Output.bytes.Load(),
		"instantaneous_input_kbps", kbps(to.input - from.input),
		"instantaneous_output_kbps", kbps(to.output - from.output),
		"rejected_connections", c.RejectedConnections.Load(),
		"pubsub_channels", i.Channels, "pubsub_patterns", i.Patterns, "total_error_replies", errors,
		"total_reads_processed", c.Input.calls.Load(), "total_writes_processed", c.Output.calls.Load(),
	}, zeros(`evicted_keys sync_full sync_partial_ok sync_partial_err pubsubshard_channels
		latest_fork_usec total_forks migrate_cached_sockets slave_expires_tracked_keys
		active_defrag_hits active_defrag_misses active_defrag_key_hits active_defrag_key_misses
		total_active_defrag_time current_active_defrag_time tracking_total_keys tracking_total_items
		tracking_total_prefixes dump_payload_sanitizations`)...)
}
