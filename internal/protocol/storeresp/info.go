package storeresp

import (
	"fmt"
	"maps"
	"math/bits"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// infoSection is a part of the reply to INFO.
type infoSection struct {
	title string
	lines func(c *conn, s *api.Status) []any // names and values in turn
}

// Every node takes writes, so each is a master to a Redis client.
var infoSections = []infoSection{
	{"Server", func(c *conn, s *api.Status) []any {
		_, port, _ := net.SplitHostPort(c.socket.LocalAddr().String())
		return []any{"redis_version", redisVersion, "redis_mode", c.mode(),
			"drystone_version", s.Version, "process_id", os.Getpid(), "tcp_port", port,
			"uptime_in_seconds", s.UptimeMs / 1000, "uptime_in_days", s.UptimeMs / (24 * 3600 * 1000)}
	}},
	{"Clients", func(c *conn, _ *api.Status) []any {
		return []any{"connected_clients", c.server.count().open,
			"blocked_clients", c.server.blocked.Load()}
	}},
	{"Memory", func(c *conn, s *api.Status) []any {
		peak := c.server.samplePeak(s.DataBytes)
		return []any{"used_memory", s.DataBytes, "used_memory_human", formatMemory(s.DataBytes),
			"used_memory_peak", peak, "used_memory_peak_human", formatMemory(peak),
			"used_memory_peak_perc", fmt.Sprintf("%.2f%%", 100*float64(s.DataBytes)/float64(max(peak, 1))),
			"maxmemory", s.Settings.MaxDataBytes, "maxmemory_policy", "noeviction", "mem_allocator", "go",
			"number_of_cached_scripts", countScripts(c, s), "used_memory_lua", 0}
	}},
	{"Persistence", func(*conn, *api.Status) []any { return []any{"loading", 0, "aof_enabled", 1} }},
	{"Stats", func(c *conn, _ *api.Status) []any {
		return []any{"total_connections_received", c.server.count().accepted,
			"total_commands_processed", c.server.commands.Load(), "evicted_keys", 0}
	}},
	{"Replication", func(*conn, *api.Status) []any {
		return []any{"role", "master", "connected_slaves", 0}
	}},
	{"Raft", func(_ *conn, s *api.Status) []any {
		return []any{"raft_node_id", s.NodeID, "raft_role", s.Role, "raft_leader_id", s.LeaderID,
			"raft_term", s.Term, "raft_applied", s.Applied, "raft_health", s.Health}
	}},
	{"Cluster", func(*conn, *api.Status) []any { return []any{"cluster_enabled", 0} }},
	{"Keyspace", keyspaceLines},
}

// samplePeak records a size of the data, and returns the largest that it has recorded.
func (s *Server) samplePeak(bytes uint64) uint64 {
	for {
		peak := s.peakBytes.Load()
		if bytes <= peak || s.peakBytes.CompareAndSwap(peak, bytes) {
			return max(peak, bytes)
		}
	}
}

// formatMemory formats a size as the fields of INFO that dashboards show, such as 1.50M.
func formatMemory(bytes uint64) string {
	if bytes < 1024 {
		return fmt.Sprint(bytes, "B")
	}
	power := (bits.Len64(bytes) - 1) / 10
	return fmt.Sprintf("%.2f%c", float64(bytes)/float64(uint64(1)<<(10*power)), "BKMGTPE"[power])
}

// info runs INFO [section...]. It needs no majority.
func info(p *plan, a [][]byte) {
	names := func(word string) bool {
		return slices.ContainsFunc(a[1:], func(section []byte) bool { return redis.Is(section, word) })
	}
	all := len(a) == 1 || names("all") || names("default") || names("everything")
	status, _ := p.conn.server.Gateway.LocalStatus()
	var sections []string
	known := infoSections
	if p.conn.onlySentinel {
		known = sentinelSections
	}
	for _, section := range known {
		if !all && !names(strings.ToLower(section.title)) {
			continue
		}
		text := "# " + section.title + "\r\n"
		for pair := range slices.Chunk(section.lines(p.conn, &status), 2) {
			text += fmt.Sprintf("%s:%v\r\n", pair...)
		}
		sections = append(sections, text)
	}
	p.local.Text(strings.Join(sections, "\r\n"))
}

// parameters are those of CONFIG GET that have the same value on every node.
var parameters = map[string]string{
	"appendonly": "yes", "appendfsync": "always", "maxmemory-policy": "noeviction",
	"timeout": "0", "notify-keyspace-events": "",
}

// tunings are the parameters that only concern how Redis stores its data, with its defaults. CONFIG
// SET takes them, to no effect.
var tunings = func() map[string]string {
	all := map[string]string{"save": "", "list-compress-depth": "0", "set-max-intset-entries": "512"}
	all["stream-node-max-entries"], all["stream-node-max-bytes"] = "100", "4096"
	for _, encoding := range []string{"-max-ziplist-", "-max-listpack-"} {
		all["list"+encoding+"size"] = "-2"
		for _, collection := range []string{"hash", "zset"} {
			all[collection+encoding+"entries"], all[collection+encoding+"value"] = "128", "64"
		}
	}
	return all
}()

func configGet(p *plan, a [][]byte) {
	status, _ := p.conn.server.Gateway.LocalStatus()
	all := map[string]string{
		"databases":          strconv.Itoa(databasesOf(&status)),
		"maxmemory":          strconv.FormatUint(status.Settings.MaxDataBytes, 10),
		"proto-max-bulk-len": strconv.FormatUint(status.Settings.MaxValueBytes, 10),
	}
	maps.Copy(all, parameters)
	maps.Copy(all, tunings)
	found := map[string]bool{}
	for _, pattern := range a[2:min(len(a), 2+maxPatterns)] {
		pattern = []byte(redis.Lowered(pattern))
		for name := range all {
			if redis.MatchGlob(pattern, name) {
				found[name] = true
			}
		}
	}
	p.local.Map(len(found))
	for _, name := range slices.Sorted(maps.Keys(found)) {
		writeStrings(p.local, name, all[name])
	}
}

// maxPatterns bounds the patterns of CONFIG GET, and the names of COMMAND INFO, that are looked at.
const maxPatterns = 256

func configSet(p *plan, a [][]byte) {
	if len(a)%2 != 0 {
		p.Fail(redis.ErrSyntax)
	}
	for i := 2; i < len(a); i += 2 {
		if _, found := tunings[redis.Lowered(a[i])]; !found {
			p.Fail(redis.ReplyError("ERR CONFIG SET failed (possibly related to argument '" +
				redis.Excerpt(a[i]) + "') - use `drystone settings set`, or the flags of `drystone serve`"))
		}
	}
	p.local.Status("OK")
}

// Clients look for the word "cluster" in this error.
func noCluster(p *plan, _ [][]byte) {
	p.Fail(redis.ReplyError("ERR This instance has cluster support disabled"))
}

// commandInfo plans COMMAND and COMMAND INFO [name...].
func commandInfo(p *plan, a [][]byte) {
	names := a[min(2, len(a)):]
	if len(names) > maxPatterns {
		p.Fail(redis.ReplyError(fmt.Sprintf("ERR at most %d commands can be named", maxPatterns)))
		return
	}
	if len(names) == 0 {
		for _, cmd := range allCommands {
			names = append(names, []byte(cmd.Name))
		}
	}
	p.local.Array(len(names))
	for _, name := range names {
		if cmd := commands.Named(name); cmd != nil {
			cmd.Describe(p.local)
		} else {
			p.local.Null()
		}
	}
}

func commandCount(p *plan, _ [][]byte) { p.local.Integer(int64(len(allCommands))) }

func commandList(p *plan, _ [][]byte) {
	p.local.Array(len(allCommands))
	for _, cmd := range allCommands {
		p.local.String(cmd.Name)
	}
}

// commandDocs has no documentation, which redis-cli asks for at its start.
func commandDocs(p *plan, _ [][]byte) { p.local.Map(0) }
