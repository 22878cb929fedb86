package storeresp

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// infoSection is a part of the reply to INFO.
type infoSection struct {
	title string
	lines func(c *conn, s *api.Status) []any // names and values in turn
}

// Every node takes writes, so each is a master to a Redis client.
var infoSections = []infoSection{
	{"Server", serverLines},
	{"Clients", func(c *conn, _ *api.Status) []any {
		return []any{"connected_clients", c.server.count().open, "cluster_connections", 0,
			"maxclients", c.server.MaxConnections(), "blocked_clients", c.server.blocked.Load(),
			"tracking_clients", 0}
	}},
	{"Memory", memoryLines},
	{"Persistence", func(_ *conn, s *api.Status) []any {
		return append([]any{"loading", 0, "aof_enabled", 1, "aof_current_size", s.WALBytes},
			zeros(`async_loading current_cow_peak current_cow_size rdb_bgsave_in_progress rdb_saves
				aof_rewrite_in_progress aof_rewrite_scheduled aof_rewrites module_fork_in_progress`)...)
	}},
	{"Stats", statsLines},
	{"Replication", func(*conn, *api.Status) []any {
		return []any{"role", "master", "connected_slaves", 0, "master_failover_state", "no-failover",
			"repl_backlog_active", 0}
	}},
	{"CPU", cpuLines},
	{"Modules", func(*conn, *api.Status) []any { return nil }},
	{"Commandstats", commandLines},
	{"Errorstats", errorLines},
	{"Raft", func(_ *conn, s *api.Status) []any {
		return []any{"raft_node_id", s.NodeID, "raft_role", s.Role, "raft_leader_id", s.LeaderID,
			"raft_term", s.Term, "raft_applied", s.Applied, "raft_health", s.Health}
	}},
	{"Cluster", func(*conn, *api.Status) []any { return []any{"cluster_enabled", 0} }},
	{"Keyspace", keyspaceLines},
}

// zeros returns the fields, separated by spaces, that count features which a node does not have.
func zeros(names string) (lines []any) {
	for name := range strings.FieldsSeq(names) {
		lines = append(lines, name, 0)
	}
	return lines
}

func memoryLines(c *conn, s *api.Status) []any {
	peak, quota := c.server.samplePeak(s.DataBytes), s.Settings.MaxDataBytes
	return slices.Concat([]any{
		"used_memory", s.DataBytes, "used_memory_human", formatMemory(s.DataBytes),
		"used_memory_peak", peak, "used_memory_peak_human", formatMemory(peak),
		"used_memory_peak_perc", fmt.Sprintf("%.2f%%", 100*float64(s.DataBytes)/float64(max(peak, 1))),
		"used_memory_dataset", s.DataBytes, "maxmemory", quota, "maxmemory_human", formatMemory(quota),
		"maxmemory_policy", "noeviction", "mem_allocator", "go",
		"number_of_cached_scripts", countScripts(c, s), "used_memory_lua", 0,
	}, sizeIfKnown("used_memory_rss", residentBytes()),
		sizeIfKnown("total_system_memory", uint64(c.server.Gateway.MemoryBytes())),
		zeros(`number_of_functions number_of_libraries used_memory_functions mem_replication_backlog
			mem_clients_slaves mem_cluster_links active_defrag_running lazyfree_pending_objects`))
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
	all, defaults := names("all") || names("everything"), len(a) == 1 || names("default")
	status, _ := p.conn.server.Gateway.LocalStatus()
	var sections []string
	known := infoSections
	if p.conn.onlySentinel {
		known = sentinelSections
	}
	for _, section := range known {
		isDefault := defaults && section.title != "Commandstats"
		if !all && !isDefault && !names(strings.ToLower(section.title)) {
			continue
		}
		text := []byte("# " + section.title + "\r\n")
		for pair := range slices.Chunk(section.lines(p.conn, &status), 2) {
			text = fmt.Appendf(text, "%s:%v\r\n", pair...)
		}
		sections = append(sections, string(text))
	}
	p.local.Text(strings.Join(sections, "\r\n"))
}

// parameters are those of CONFIG GET that have the same value on every node.
var parameters = map[string]string{
	"appendonly": "yes", "appendfsync": "always", "maxmemory-policy": "noeviction",
	"timeout": "0", "notify-keyspace-events": "",
	"slowlog-log-slower-than": strconv.Itoa(execution.SlowMicros),
	"slowlog-max-len":         strconv.Itoa(maxSlowEntries),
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
		"maxclients":         strconv.Itoa(p.conn.server.MaxConnections()),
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

func commandGetKeys(p *plan, a [][]byte) {
	keys, err := commands.KeysOf(a[2:])
	p.Fail(err)
	p.local.Array(len(keys))
	for _, key := range keys {
		p.local.String(key)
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
