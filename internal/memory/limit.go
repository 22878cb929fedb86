// Package memory finds how much memory the process may use, and keeps its heap within that.
package memory

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// unlimited stands for a limit that there is not, or that is not known.
const unlimited = math.MaxInt64

// limitIn returns the least of the machine's memory, the limits of the process's control groups and
// its limit on data (ulimit -d), in bytes. root is the file system of Linux; other systems have
// none of its files, and so no known limit.
//
// The limit on data counts addresses, also those of thread stacks that are never touched. So all
// that is mapped beyond the bytes of Go's runtime, goBytes, is taken off it, and a tenth of the
// rest for the gaps in the heap.
func limitIn(root fs.FS, goBytes int64) int64 {
	limit := number(root, "proc/self/limits", "Max data size")
	if kB := number(root, "proc/self/status", "VmData:"); limit != unlimited && kB != unlimited {
		limit = max(limit/2, (limit-max(0, kB<<10-goBytes))/10*9)
	}
	if kB := number(root, "proc/meminfo", "MemTotal:"); kB != unlimited {
		limit = min(limit, kB<<10)
	}
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 || fields[1] != "" && fields[1] != "memory" {
			continue
		}
		file := "memory.max"
		if fields[1] == "memory" { // version 1 of control groups
			file = "memory.limit_in_bytes"
		}
		for group := path.Join("/", fields[2]); ; group = path.Dir(group) {
			limit = min(limit, number(root, path.Join("sys/fs/cgroup", fields[1], group, file), ""))
			if group == "/" {
				break
			}
		}
	}
	return limit
}

// number returns the first word after a label in a file if it is a number, or unlimited.
func number(root fs.FS, file, label string) int64 {
	text, _ := fs.ReadFile(root, file)
	_, rest, _ := strings.Cut(string(text), label)
	for word := range strings.FieldsSeq(rest) {
		if n, err := strconv.ParseInt(word, 10, 64); err == nil && n > 0 {
			return n
		}
		break
	}
	return unlimited
}
