package stats

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Info has the facts that one reply to INFO reports.
type Info struct {
	Status   *api.Status
	Counters *Counters

	RedisVersion string
	Mode         string // "standalone" or "sentinel"
	RunID        string
	LocalAddress string // the host:port that the client has connected to
	SystemBytes  uint64 // the node's memory; 0 if that is not known

	Connected, Blocked int64 // connections, now
	Accepted           int64 // connections, since the start
	MaxClients         int
	Channels, Patterns int // the numbers of channels and patterns with subscribers

	// These functions may be costly, so each is called only if its section is requested. The lines
	// that they return are alternating names and values.
	Scripts  func() uint64
	Keyspace func() (lines []any)
	Sentinel func() (lines []any) // only in the mode "sentinel"
}

// section is a part of the reply to INFO.
type section struct {
	title string
	lines func(*Info) []any // alternating names and values
}

// sections lists the sections of INFO. Every node accepts writes, so each reports the role master.
var sections = []section{
	{"Server", serverLines},
	{"Clients", func(i *Info) []any {
		return []any{"connected_clients", i.Connected, "cluster_connections", 0,
			"maxclients", i.MaxClients, "blocked_clients", i.Blocked,
			"tracking_clients", 0}
	}},
	{"Memory", memoryLines},
	{"Persistence", func(i *Info) []any {
		return append([]any{"loading", 0, "aof_enabled", 1, "aof_current_size", i.Status.WALBytes},
			zeros(`async_loading current_cow_peak current_cow_size rdb_bgsave_in_progress rdb_saves
				aof_rewrite_in_progress aof_rewrite_scheduled aof_rewrites module_fork_in_progress`)...)
	}},
	{"Stats", statsLines},
	{"Replication", func(*Info) []any {
		return []any{"role", "master", "connected_slaves", 0, "master_failover_state", "no-failover",
			"repl_backlog_active", 0}
	}},
	{"CPU", cpuLines},
	{"Modules", func(*Info) []any { return nil }},
	{"Commandstats", commandLines},
	{"Errorstats", errorLines},
	{"Raft", func(i *Info) []any {
		s := i.Status
		return []any{"raft_node_id", s.NodeID, "raft_role", s.Role, "raft_leader_id", s.LeaderID,
			"raft_term", s.Term, "raft_applied", s.Applied, "raft_health", s.Health}
	}},
	{"Cluster", func(*Info) []any { return []any{"cluster_enabled", 0} }},
	{"Keyspace", func(i *Info) []any { return i.Keyspace() }},
}

var sentinelSections = append(slices.DeleteFunc(slices.Clone(sections), isAboutData),
	section{"Sentinel", func(i *Info) []any { return i.Sentinel() }})

func isAboutData(s section) bool {
	return !slices.Contains([]string{"Server", "Clients", "Stats", "Raft"}, s.title)
}

// Text returns the reply to INFO with the given arguments. It ignores an unknown section.
func (i *Info) Text(arguments [][]byte) string {
	names := func(word string) bool {
		return slices.ContainsFunc(arguments, func(a []byte) bool { return redis.Is(a, word) })
	}
	all, defaults := names("all") || names("everything"), len(arguments) == 0 || names("default")
	known := sections
	if i.Mode == "sentinel" {
		known = sentinelSections
	}
	var texts []string
	for _, section := range known {
		isDefault := defaults && section.title != "Commandstats"
		if !all && !isDefault && !names(strings.ToLower(section.title)) {
			continue
		}
		text := []byte("# " + section.title + "\r\n")
		for pair := range slices.Chunk(section.lines(i), 2) {
			text = fmt.Appendf(text, "%s:%v\r\n", pair...)
		}
		texts = append(texts, string(text))
	}
	return strings.Join(texts, "\r\n")
}

// zeros returns a line with the value 0 for each of the space-separated names. It is for the fields
// that count features which a node does not have.
func zeros(names string) (lines []any) {
	for name := range strings.FieldsSeq(names) {
		lines = append(lines, name, 0)
	}
	return lines
}

func memoryLines(i *Info) []any {
	s := i.Status
	peak, quota := i.Counters.samplePeak(s.DataBytes), s.Settings.MaxDataBytes
	return slices.Concat([]any{
		"used_memory", s.DataBytes, "used_memory_human", formatMemory(s.DataBytes),
		"used_memory_peak", peak, "used_memory_peak_human", formatMemory(peak),
		"used_memory_peak_perc", fmt.Sprintf("%.2f%%", 100*float64(s.DataBytes)/float64(max(peak, 1))),
		"used_memory_dataset", s.DataBytes, "maxmemory", quota, "maxmemory_human", formatMemory(quota),
		"maxmemory_policy", "noeviction", "mem_allocator", "go",
		"number_of_cached_scripts", i.Scripts(), "used_memory_lua", 0,
	}, sizeIfKnown("used_memory_rss", residentBytes()),
		sizeIfKnown("total_system_memory", i.SystemBytes),
		zeros(`number_of_functions number_of_libraries used_memory_functions mem_replication_backlog
			mem_clients_slaves mem_cluster_links active_defrag_running lazyfree_pending_objects`))
}

// samplePeak records a size of the data, and returns the largest that it has recorded.
func (c *Counters) samplePeak(bytes uint64) uint64 {
	for {
		peak := c.peakBytes.Load()
		if bytes <= peak || c.peakBytes.CompareAndSwap(peak, bytes) {
			return max(peak, bytes)
		}
	}
}

// formatMemory formats a size for the "_human" fields of INFO, which dashboards show; for example,
// 1.50M.
func formatMemory(bytes uint64) string {
	if bytes < 1024 {
		return fmt.Sprint(bytes, "B")
	}
	power := (bits.Len64(bytes) - 1) / 10
	return fmt.Sprintf("%.2f%c", float64(bytes)/float64(uint64(1)<<(10*power)), "BKMGTPE"[power])
}
