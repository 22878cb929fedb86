package memory

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// mount is a place in the file system where a hierarchy of control groups, or a subtree of one, is
// mounted.
type mount struct {
	group string // the control group that appears at dir
	dir   string
}

// groupLimit returns the lowest memory limit of the process's control group and its ancestors.
// The library automemlimit cannot replace it, because that ignores memory.high.
func groupLimit(root fs.FS) int64 {
	limit := int64(unlimited)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 || fields[1] != "" && !hasMemory(fields[1]) {
			continue
		}
		for _, m := range mounts(root, fields[1]) {
			below, ok := strings.CutPrefix(fields[2]+"/", strings.TrimSuffix(m.group, "/")+"/")
			if ok && fields[1] != "" {
				if all := hierarchicalLimit(root, path.Join(".", m.dir, below)); all != unlimited {
					return min(limit, all)
				}
			}
			for group := path.Join("/", below); ok; group = path.Dir(group) {
				limit = min(limit, limitOfGroup(root, path.Join(".", m.dir, group), fields[1]))
				ok = group != "/"
			}
		}
	}
	return limit
}

func hasMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }

// mounts returns the places where a hierarchy of control groups may be mounted: its default mount
// point, and each one that /proc/self/mountinfo lists. controllers identifies the hierarchy, and is
// "" in cgroup version 2. In a container, a mount may show only the container's own control group.
func mounts(root fs.FS, controllers string) []mount {
	all := []mount{{"/", path.Join("/sys/fs/cgroup", controllers)}}
	table, _ := fs.ReadFile(root, "proc/self/mountinfo")
	unescape := strings.NewReplacer(`\040`, " ", `\134`, `\`).Replace
	for line := range strings.Lines(string(table)) {
		before, after, _ := strings.Cut(line, " - ")
		place, system := strings.Fields(before), strings.Fields(after)
		if len(place) < 5 || len(system) < 3 {
			continue
		}
		if controllers == "" && system[0] == "cgroup2" ||
			controllers != "" && system[0] == "cgroup" && hasMemory(system[2]) {
			all = append(all, mount{unescape(place[3]), unescape(place[4])})
		}
	}
	return slices.Compact(all)
}

// limitOfGroup returns the lowest memory limit in a control group's directory. memory.high counts
// as a limit, because the kernel stalls a process that exceeds it.
func limitOfGroup(root fs.FS, dir, controllers string) int64 {
	if controllers == "" {
		return min(number(root, dir+"/memory.max", ""), number(root, dir+"/memory.high", ""))
	}
	return min(number(root, dir+"/memory.limit_in_bytes", ""), hierarchicalLimit(root, dir))
}

// hierarchicalLimit returns the lowest memory limit of a version 1 control group and all its
// ancestors, even those that are not mounted. If they have no limit, the kernel shows a number just
// below unlimited.
func hierarchicalLimit(root fs.FS, dir string) int64 {
	return number(root, dir+"/memory.stat", "hierarchical_memory_limit ")
}
