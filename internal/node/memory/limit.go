// Package memory finds how much memory the process may use, and keeps its heap within that.
//
// The memory guard runs in the background until the server ends (guard.go: NewGuard). In the
// command serve, it owns the garbage collector's memory limit.
package memory

import (
	"io/fs"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
)

// unlimited stands for a limit that does not exist, or is not known.
const unlimited = math.MaxInt64

// addressSpace is the address space that the process can count on: 2 GiB in a 32-bit process, and
// unlimited in a 64-bit process.
const addressSpace = math.MaxInt

// goLimit is GOMEMLIMIT, or unlimited. It is read before a Guard can replace it.
var goLimit = debug.SetMemoryLimit(-1)

// Limit returns the memory available to the process, in bytes. That is the minimum of RAM, the
// limits of its control group and that group's ancestors, its resource limits (ulimit -d and -v),
// GOMEMLIMIT, and the address space of a 32-bit process. It returns 0 if none of these is known.
func Limit() int64 {
	if total := currentLimits().total; total != unlimited {
		return total
	}
	return 0
}

// limits holds the memory limits of the process, in bytes.
type limits struct {
	total  int64 // the lowest of all limits; see Limit
	usable int64 // the part of total that Go's runtime can have
}

func (l *limits) lower(total, usable int64) {
	l.total, l.usable = min(l.total, total), min(l.usable, usable)
}

// mappedBytes returns how much memory Go's runtime has mapped.
func mappedBytes() int64 {
	mapped := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(mapped)
	return int64(mapped[0].Value.Uint64())
}

func currentLimits() limits {
	l := limitsIn(os.DirFS("/"), mappedBytes())
	other := min(goLimit, systemMemory(), addressSpace)
	l.lower(other, other)
	return l
}

// limitsIn returns the limits that Linux shows in the file system root. goBytes is how much memory
// Go's runtime has mapped.
func limitsIn(root fs.FS, goBytes int64) limits {
	group := groupLimit(root)
	l := limits{group, group}
	if kB := number(root, "proc/meminfo", "MemTotal:"); kB != unlimited {
		l.lower(kB<<10, kB<<10)
	}
	// Resource limits (ulimit -d and -v) also count address space that is never touched, such as
	// thread stacks and the runtime's reservations. Subtract that space, which the heap cannot use.
	// Then subtract a tenth of the rest, for the heap's fragmentation.
	for _, r := range []struct {
		limit, used string
		minShare    int64
	}{{"Max data size", "VmData:", 2}, {"Max address space", "VmSize:", 16}} {
		limit := number(root, "proc/self/limits", r.limit)
		if limit == unlimited {
			continue
		}
		usable := limit
		if kB := number(root, "proc/self/status", r.used); kB != unlimited {
			usable = max(limit/r.minShare, (limit-max(0, kB<<10-goBytes))/10*9)
		}
		l.lower(limit, usable)
	}
	return l
}

// number returns the positive number that follows label in a file. It returns unlimited if the
// file, the label or such a number is missing.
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
